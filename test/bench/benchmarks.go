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
	{"capacity-one", capacityOf(layout{nodes: 1})},
	{"capacity-sqlite", capacityOf(layout{nodes: 1, embedded: true})},
	{"capacity-three", capacityOf(layout{nodes: 3, delay: databaseDelay})},
	{"overload", (*suite).overload},
	{"web-push", (*suite).webPush},
	{"rollout", (*suite).rolloutSteps},
	{"paths", (*suite).comparePaths},
	{"chat-one", chatOn(layout{nodes: 1})},
	{"chat-sqlite", chatOn(layout{nodes: 1, embedded: true})},
	{"chat-three", chatOn(layout{nodes: 3})},
	{"chat-online", (*suite).chatOnline},
	{"send-many", (*suite).sendToMany},
	{"send-one", (*suite).sendToOne},
	{"send-latency", onCluster((*suite).sendLatency, "a")},
	{"actor-memory", (*suite).memoryPerActor},
	{"idle-traffic", onCluster((*suite).idleTraffic, "a")},
	{"idle-cpu", (*suite).idleCPU},
	{"rolling-restart", onCluster((*suite).rollingRestart, "a", "b", "c")},
	{"crash-recovery", onCluster((*suite).crashRecovery, "a", "b", "c")},
	{"ring", (*suite).largeRing},
	{"storage", (*suite).storageSize},
	{"fan-out", (*suite).fanOut},
	{"event-latency", onCluster((*suite).eventLatency, "a")},
	{"list-pages", (*suite).listingBuffers},
	{"opening", (*suite).openingWithNews},
	{"nodes-send", nodesUnder((*suite).sendToNodes, .75, .9)},
	{"nodes-everyday", nodesUnder((*suite).everydayOnNodes, .8, .95)},
	{"cleanup", (*suite).cleanupUnderLoad},
	{"growth-members", (*suite).growMembers},
	{"growth-conversations", (*suite).growConvos},
	{"growth-messages", (*suite).growMessages},
	{"growth-chat", (*suite).growChat},
}

// selectBenchmarks returns the benchmarks with these names. The first word of a name,
// such as "send", selects all that start with it. An empty list selects all except the growth
// benchmarks, which are slow unless the run is brief.
func selectBenchmarks(names []string) (selected []benchmark, err error) {
	if len(names) == 0 {
		return slices.DeleteFunc(slices.Clone(benchmarks), func(b benchmark) bool { return !brief && strings.HasPrefix(b.name, "growth-") }), nil
	}
	for _, name := range names {
		before := len(selected)
		for _, b := range benchmarks {
			if b.name == name || strings.HasPrefix(b.name, name+"-") {
				selected = append(selected, b)
			}
		}
		if len(selected) == before {
			return nil, fmt.Errorf("there is no benchmark %q; choose from %s", name, strings.Join(benchmarkNames(), ", "))
		}
	}
	return selected, nil
}

func benchmarkNames() (names []string) {
	for _, b := range benchmarks {
		names = append(names, b.name)
	}
	return names
}

// runBenchmarks runs the benchmarks that o selects, one after another. It goes on after an error.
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
		more, runErr := b.run(s, ctx)
		if runErr != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", b.name, runErr))
			if ctx.Err() != nil {
				break
			}
			continue
		}
		for _, r := range more {
			r.Name = b.name + ": " + r.Name
			results = append(results, r)
		}
	}
	return results, err
}
