package faults

import (
	"reflect"
	"slices"
	"testing"
	"time"
)

const testLease = 2 * time.Second

// rounds returns the rounds in which every kind occurs this many times.
func rounds(seed uint64, kinds []Kind, times int) (out []Round) {
	s := NewSchedule(seed, testLease, kinds)
	for range times {
		out = append(out, s.Next())
		for !s.Complete() {
			out = append(out, s.Next())
		}
	}
	return out
}

func TestScheduleIsTheSameForTheSameSeed(t *testing.T) {
	if !reflect.DeepEqual(rounds(7, Kinds, 2), rounds(7, Kinds, 2)) {
		t.Error("the same seed produced different schedules")
	}
	if reflect.DeepEqual(rounds(7, Kinds, 2), rounds(8, Kinds, 2)) {
		t.Error("different seeds produced the same schedule")
	}
}

func TestKindsOccurEquallyOften(t *testing.T) {
	for seed := range uint64(100) {
		times := map[Kind]int{}
		for _, r := range rounds(seed, Kinds, 3) {
			for _, f := range r.Faults {
				times[f.Kind]++
			}
		}
		for _, k := range Kinds {
			if times[k] != 3 {
				t.Fatalf("seed %d: %s occurs %d times, want 3", seed, k, times[k])
			}
		}
	}
}

func TestConcurrentFaultsHaveDifferentTargets(t *testing.T) {
	largest := 0
	for seed := range uint64(100) {
		for _, r := range rounds(seed, Kinds, 1) {
			var taken []string
			for _, f := range r.Faults {
				for _, p := range f.targets() {
					if slices.Contains(taken, p) {
						t.Fatalf("seed %d: %v have the same target: %s", seed, r.Faults, p)
					}
					taken = append(taken, p)
				}
			}
			largest = max(largest, len(r.Faults))
			if len(r.Faults) == 0 || len(r.Delays) != len(r.Faults) || r.Duration < testLease {
				t.Fatalf("seed %d: invalid round: %+v", seed, r)
			}
		}
	}
	if largest != maxConcurrent {
		t.Errorf("at most %d faults are concurrent, want %d", largest, maxConcurrent)
	}
}

func TestScheduleOfSomeKinds(t *testing.T) {
	only := []Kind{Freeze, CutNodes}
	seen := map[Fault]bool{}
	for seed := range uint64(200) {
		for _, r := range rounds(seed, only, 1) {
			for _, f := range r.Faults {
				seen[f] = true
				if !slices.Contains(only, f.Kind) {
					t.Fatalf("got fault %s, want one of %v", f, only)
				}
			}
		}
	}
	if want := len(Nodes) + 2*len(Nodes)*(len(Nodes)-1); len(seen) != want {
		t.Errorf("%d different faults, want %d: each node, and each ordered pair of nodes in one direction and in both", len(seen), want)
	}
}

func TestFaultString(t *testing.T) {
	for want, f := range map[string]Fault{
		"freeze b":              {Kind: Freeze, Node: "b"},
		"cut-nodes a to c both": {Kind: CutNodes, Node: "a", Peer: "c", Variant: Both},
		"flag-percent c 35%":    {Kind: FlagPercent, Node: "c", Percent: 35},
		"redis-flush":           {Kind: RedisFlush},
	} {
		if got := f.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
