package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
)

// benchmark is one named measurement.
type benchmark struct {
	name string
	run  func(*suite, context.Context) ([]result, error)
}

var benchmarks = []benchmark{
	{"P1", (*suite).sendToMany},
	{"P2", (*suite).sendToOne},
	{"P3", (*suite).appendThroughActors},
	{"P4", (*suite).epochInProcess},
	{"P5", (*suite).epochOverHTTP},
	{"P6", onCluster((*suite).epochThroughNonOwner, "a", "b")},
	{"P7", (*suite).memoryPerActor},
	{"P8", onCluster((*suite).idleTraffic, "a")},
	{"P9", onCluster((*suite).rollingRestart, "a", "b", "c")},
	{"P10", onCluster((*suite).crashRecovery, "a", "b", "c")},
	{"P11", (*suite).largeRing},
	{"P12", (*suite).storageSize},
	{"P13", (*suite).getConvosCPU},
	{"P14", (*suite).fanOut},
	{"P15", onCluster((*suite).eventLatency, "a")},
	{"P16", (*suite).publishingCost},
	{"P17", (*suite).listingBuffers},
	{"P18", (*suite).threeNodes},
	{"P19", (*suite).threeNodesWithSubscribers},
	{"growth-members", (*suite).growMembers},
	{"growth-conversations", (*suite).growConvos},
	{"growth-messages", (*suite).growMessages},
}

// selectBenchmarks returns the benchmarks with these names. "growth" selects all growth
// benchmarks, which are slow. An empty list selects all others.
func selectBenchmarks(names []string) (selected []benchmark, err error) {
	if len(names) == 0 {
		return slices.DeleteFunc(slices.Clone(benchmarks), func(b benchmark) bool { return strings.HasPrefix(b.name, "growth-") }), nil
	}
	for _, name := range names {
		before := len(selected)
		for _, b := range benchmarks {
			if b.name == name || strings.HasPrefix(b.name, name+"-") {
				selected = append(selected, b)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("there is no benchmark %q", name)
		}
	}
	return selected, nil
}

// runBenchmarks runs the benchmarks that o selects, one after another.
func runBenchmarks(ctx context.Context, o options) (results []result, err error) {
	selected, err := selectBenchmarks(o.Names)
	if err != nil {
		return nil, err
	}
	s, err := startSuite(ctx, o)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, s.close()) }()
	for _, b := range selected {
		fmt.Fprintln(os.Stderr, "measuring", b.name)
		more, err := b.run(s, ctx)
		if err != nil {
			return results, fmt.Errorf("%s: %w", b.name, err)
		}
		results = append(results, more...)
	}
	return results, nil
}
