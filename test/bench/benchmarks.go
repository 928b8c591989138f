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
	name  string
	alias string // also selects it; "" if there is none
	run   func(*suite, context.Context) ([]result, error)
}

var benchmarks = []benchmark{
	{"capacity-one", "", (*suite).capacityOne},
	{"capacity-sqlite", "", capacityOf(layout{nodes: 1, embedded: true}, atMost(1), atMost(.3))},
	{"capacity-three", "", capacityOf(layout{nodes: 3, delay: databaseDelay}, atMost(1.1), atMost(.5))},
	{"overload", "", (*suite).overload},
	{"rollout", "", (*suite).rolloutSteps},
	{"chat-one", "", chatOn(1)},
	{"chat-three", "", chatOn(3)},
	{"chat-online", "", (*suite).chatOnline},
	{"send-many", "P1", (*suite).sendToMany},
	{"send-one", "P2", (*suite).sendToOne},
	{"send-latency", "", onCluster((*suite).sendLatency, "a")},
	{"append", "P3", (*suite).appendThroughActors},
	{"epoch-local", "P4", (*suite).epochInProcess},
	{"epoch-http", "P5", (*suite).epochOverHTTP},
	{"epoch-forwarded", "P6", onCluster((*suite).epochThroughNonOwner, "a", "b")},
	{"actor-memory", "P7", (*suite).memoryPerActor},
	{"idle-traffic", "P8", onCluster((*suite).idleTraffic, "a")},
	{"rolling-restart", "P9", onCluster((*suite).rollingRestart, "a", "b", "c")},
	{"crash-recovery", "P10", onCluster((*suite).crashRecovery, "a", "b", "c")},
	{"ring", "P11", (*suite).largeRing},
	{"storage", "P12", (*suite).storageSize},
	{"list-cpu", "P13", (*suite).getConvosCPU},
	{"fan-out", "P14", (*suite).fanOut},
	{"event-latency", "P15", onCluster((*suite).eventLatency, "a")},
	{"publishing", "P16", (*suite).publishingCost},
	{"list-pages", "P17", (*suite).listingBuffers},
	{"cluster-send", "P18", (*suite).threeNodes},
	{"cluster-events", "P19", (*suite).threeNodesWithSubscribers},
	{"cleanup", "", (*suite).cleanupUnderLoad},
	{"protected-send", "", (*suite).protectedSend},
	{"protected-memory", "", (*suite).protectedMemory},
	{"buffers", "", growthTest("TestBuffers|Test.*Cover.*", "every route and job, at one size and at ten times that size", "no more than its own work")},
	{"member-changes", "", growthTest("TestChangeOfMembers", "a join with 300 members online / 30", "<= 15")},
	{"client-catchup", "", (*suite).clientCatchUp},
	{"growth-members", "", (*suite).growMembers},
	{"growth-conversations", "", (*suite).growConvos},
	{"growth-messages", "", (*suite).growMessages},
	{"growth-chat", "", (*suite).growChat},
}

// selectBenchmarks returns the benchmarks with these names or aliases. The first word of a name,
// such as "send", selects all that start with it. An empty list selects all except the growth
// benchmarks, which are slow.
func selectBenchmarks(names []string) (selected []benchmark, err error) {
	if len(names) == 0 {
		return slices.DeleteFunc(slices.Clone(benchmarks), func(b benchmark) bool { return strings.HasPrefix(b.name, "growth-") }), nil
	}
	for _, name := range names {
		before := len(selected)
		for _, b := range benchmarks {
			if b.name == name || b.alias != "" && b.alias == name || strings.HasPrefix(b.name, name+"-") {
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
