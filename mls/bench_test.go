package mls_test

import (
	"fmt"
	"runtime"
	"testing"

	"catbird/mls"
	"catbird/mls/mlstest"
)

// BenchmarkApplyCommit uses 1,000 leaves. In the sparse tree, only the creator has committed, so a
// path of another member contains hundreds of secrets.
func BenchmarkApplyCommit(b *testing.B) {
	for _, tree := range []struct {
		name string
		step int
	}{{"full", 2}, {"sparse", 1000}} {
		g := buildGroup(1, 1000, tree.step)
		public, sender := publicGroup(b, g), g.Members()[700]
		add := mlstest.Add(newClient(1, "new").KeyPackage())
		for _, c := range []struct {
			name   string
			commit *mlstest.Commit
		}{
			{"update", g.Commit(sender, change{})},
			{"add", g.Commit(sender, with(add))},
			{"remove", g.Commit(sender, with(mlstest.Remove(3)))},
			{"external", g.ExternalCommit(newClient(1, "new"), change{})},
		} {
			b.Run(tree.name+"/"+c.name, func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					_, _, err := public.ApplyCommit(c.commit.Message, nil, now)
					wantReason(b, err, "")
				}
			})
		}
	}
}

// BenchmarkLoadGroup uses 1,000 leaves.
func BenchmarkLoadGroup(b *testing.B) {
	info := parseInfo(b, buildGroup(1, 1000, 2).GroupInfo(true))
	run := func(load func(*mls.GroupInfo, []byte) (*mls.Group, error)) func(*testing.B) {
		return func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, err := load(info, nil)
				wantReason(b, err, "")
			}
		}
	}
	b.Run("new", run(mls.NewGroup))
	b.Run("restore", run(mls.RestoreGroup))
}

// BenchmarkLimits measures the largest commit, which fills the tree, and the validation of that tree.
func BenchmarkLimits(b *testing.B) {
	g := buildGroup(1, mls.MaxLeaves-mls.MaxProposals, 1000)
	var largest change
	for i := range mls.MaxProposals {
		largest.Add = append(largest.Add, newClient(1, fmt.Sprint("new ", i)).KeyPackage())
	}
	public, commit := publicGroup(b, g), g.Commit(g.Members()[1], largest)
	info := parseInfo(b, commit.Next.GroupInfo(true))
	b.Run("commit", func(b *testing.B) {
		for b.Loop() {
			_, _, err := public.ApplyCommit(commit.Message, nil, now)
			wantReason(b, err, "")
		}
	})
	b.Run("tree", func(b *testing.B) {
		for b.Loop() {
			_, err := mls.NewGroup(info, nil)
			wantReason(b, err, "")
		}
	})
}

func TestSizeIsCloseToHeapUsage(t *testing.T) {
	info := parseInfo(t, buildGroup(1, 24, 2).GroupInfo(true))
	heap := func() float64 {
		var stats runtime.MemStats
		runtime.GC()
		runtime.GC() // the second collection empties the pools
		runtime.ReadMemStats(&stats)
		return float64(stats.HeapAlloc)
	}
	groups, estimate, before := make([]*mls.Group, 100), 0, heap()
	for i := range groups {
		g, err := mls.RestoreGroup(info, nil)
		wantReason(t, err, "")
		groups[i], estimate = g, estimate+g.Size()
	}
	if ratio := float64(estimate) / (heap() - before); ratio < 0.8 || ratio > 1.25 {
		t.Errorf("Size is %.2f times the heap usage", ratio)
	}
	runtime.KeepAlive(groups)
}
