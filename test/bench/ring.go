package main

import (
	"context"
	"encoding/hex"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"catbird/cluster/ring"
)

// ringReport describes how a ring distributes conversations.
type ringReport struct {
	// MaxLoad is the load of the busiest node, relative to the mean.
	MaxLoad float64
	// Moved and WorstMoved are the mean and maximum number of conversations that move when one node
	// joins, relative to the new node's fair share.
	Moved, WorstMoved float64
	// Change and WorstChange are the mean and maximum time to apply one join or leave.
	Change, WorstChange time.Duration
	// Build is the time to build a new ring.
	Build time.Duration
}

// measureRing distributes conversations over nodes, then adds and removes ten more nodes, one at a
// time.
func measureRing(nodes, conversations int) (ringReport, error) {
	const joins = 10
	names := make([]string, nodes+joins)
	for i := range names {
		names[i] = fmt.Sprintf("catbird-%d", i)
	}
	r := ring.New(ring.Config{Node: names[0], Logger: slog.New(slog.DiscardHandler)})
	began := time.Now()
	view, err := r.Set(names[:nodes])
	if err != nil {
		return ringReport{}, err
	}
	report := ringReport{Build: time.Since(began)}
	load := newPartitionLoad(view, conversations)
	before := load.owners(view)
	report.MaxLoad = load.maxLoad(before) * float64(nodes) / float64(conversations)

	change := func(members []string) (*ring.Table, error) {
		began := time.Now()
		view, err := r.Set(members)
		took := time.Since(began)
		report.Change += took / (2 * joins)
		report.WorstChange = max(report.WorstChange, took)
		return view, err
	}
	fair := float64(conversations) / float64(nodes+1)
	for _, name := range names[nodes:] {
		joined, err := change(append(slices.Clone(names[:nodes]), name))
		if err != nil {
			return report, err
		}
		moved := load.moved(before, load.owners(joined)) / fair
		report.Moved += moved / joins
		report.WorstMoved = max(report.WorstMoved, moved)
		if _, err := change(names[:nodes]); err != nil {
			return report, err
		}
	}
	return report, nil
}

// partitionLoad counts conversations by partition.
type partitionLoad struct {
	counts  []int
	samples []string // one conversation id for each partition
}

func newPartitionLoad(v *ring.Table, conversations int) partitionLoad {
	l := partitionLoad{counts: make([]int, ring.Partitions), samples: make([]string, ring.Partitions)}
	var raw [16]byte
	for i := range conversations {
		for j := range raw {
			raw[j] = byte(i >> (j % 4 * 8) * (2*j + 1))
		}
		id := hex.EncodeToString(raw[:])
		p := v.Partition(id)
		l.counts[p]++
		l.samples[p] = id
	}
	return l
}

// owners returns the node of each partition that has conversations.
func (l partitionLoad) owners(v *ring.Table) []string {
	owners := make([]string, len(l.samples))
	for p, convo := range l.samples {
		if convo != "" {
			owners[p], _ = v.Owner(convo)
		}
	}
	return owners
}

func (l partitionLoad) maxLoad(owners []string) float64 {
	byNode := map[string]int{}
	for p, owner := range owners {
		byNode[owner] += l.counts[p]
	}
	most := 0
	for _, n := range byNode {
		most = max(most, n)
	}
	return float64(most)
}

func (l partitionLoad) moved(before, after []string) float64 {
	n := 0
	for p := range before {
		if before[p] != after[p] {
			n += l.counts[p]
		}
	}
	return float64(n)
}

// largeRing measures the balance of a ring of 1,000 nodes, and the time to change it.
func (*suite) largeRing(context.Context) ([]result, error) {
	r, err := measureRing(reduced(1000), reduced(1000)*10_000)
	if err != nil {
		return nil, err
	}
	change := r.Change.Seconds() / r.Build.Seconds()
	return []result{{
		Name: "ring of 1,000 nodes, 10,000,000 conversations", Ratio: r.MaxLoad, Target: "<= 1.25, < 1.5",
		Catbird:  fmt.Sprintf("busiest node %.3f of the mean", r.MaxLoad),
		Baseline: fmt.Sprintf("a join moves %.2f of the ideal", r.Moved),
		Valid:    true, Missed: r.MaxLoad > 1.25 || r.Moved >= 1.5,
		Notes: fmt.Sprintf("worst join %.2f, a change %v (slowest %v), built in %v", r.WorstMoved, r.Change.Round(time.Millisecond),
			r.WorstChange.Round(time.Millisecond), r.Build.Round(10*time.Millisecond)),
	}, result{Name: "a change / a new ring", Catbird: fmt.Sprintf("%.4f", change), Valid: true}.require(atMost(.005), change)}, nil
}
