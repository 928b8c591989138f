package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5"
)

// resourceUsage is the usage of a resource by a node over time.
type resourceUsage struct {
	Node, Resource string
	// First, Middle and Last are the medians of the first tenth, the middle third and the last third
	// of the samples. Peak is the maximum.
	First, Middle, Last, Peak float64
	// Growth is the increase during the second half, estimated from the median slope between pairs of
	// samples (Theil-Sen). Trend is Kendall's tau, from -1 to 1, and shows how steady the increase is.
	Growth, Trend float64
	// Stable is true if Last exceeds Middle by no more than normal variation, and usage did not
	// increase steadily during the second half.
	Stable bool
}

// resource is a measured resource and the limits for its growth.
type resource struct {
	name, metric       string
	unit               float64 // the metric is divided by this
	relative, absolute float64 // Last may exceed Middle by Middle*relative + absolute
	leak               float64 // a steady Growth of at least this much is a leak
}

// An increase is steady if there are at least minSamples and tau is at least steadyTau. For
// comparison, 60 samples of pure noise rarely have a tau above 0.17.
const (
	minSamples = 20
	steadyTau  = 0.5
)

var (
	nodeResources = []resource{
		{"memory, MiB", "process_resident_memory_bytes", 1 << 20, .1, 16, 8},
		{"goroutines", "go_goroutines", 1, .1, 20, 10},
		{"open files and connections", "process_open_fds", 1, .1, 10, 5},
	}
	databaseConnections = resource{name: "connections to the database", relative: 0, absolute: 2, leak: 2}
)

// usageSampler collects samples. It is safe for concurrent use.
type usageSampler struct {
	mu     sync.Mutex
	series map[string]map[resource][]float64 // by node
}

func (l *usageSampler) started() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.series) > 0
}

func (l *usageSampler) add(node string, r resource, v float64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.series == nil {
		l.series = map[string]map[resource][]float64{}
	}
	if l.series[node] == nil {
		l.series[node] = map[resource][]float64{}
	}
	l.series[node][r] = append(l.series[node][r], v)
}

// sample measures every node, and the connections to the database unless db is nil.
func (l *usageSampler) sample(ctx context.Context, bed *testbed, db *pgx.Conn) error {
	for _, n := range bed.Nodes() {
		for _, r := range nodeResources {
			v, err := readMetric(n.ClientAddr(), r.metric)
			if err != nil {
				return fmt.Errorf("read the metrics of node %s: %w", n.Name, err)
			}
			l.add(n.Name, r, v/r.unit)
		}
	}
	if db == nil {
		return nil
	}
	var connections float64
	err := db.QueryRow(ctx, `SELECT count(*)::float8 FROM pg_stat_activity WHERE backend_type = 'client backend'`).Scan(&connections)
	if err != nil {
		return fmt.Errorf("count connections: %w", err)
	}
	l.add("all", databaseConnections, connections)
	return nil
}

// report returns the usage of each resource.
func (l *usageSampler) report() (out []resourceUsage) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for node, byResource := range l.series {
		for r, all := range byResource {
			out = append(out, summarize(node, r, all))
		}
	}
	slices.SortFunc(out, func(a, b resourceUsage) int {
		return cmp.Or(cmp.Compare(a.Resource, b.Resource), cmp.Compare(a.Node, b.Node))
	})
	return out
}

// summarize computes the usage from the samples in all, which must not be empty.
func summarize(node string, r resource, all []float64) resourceUsage {
	n := len(all)
	l := resourceUsage{
		Node: node, Resource: r.name, Peak: slices.Max(all),
		First: median(all[:max(n/10, 1)]), Middle: median(all[n/3 : max(2*n/3, n/3+1)]), Last: median(all[2*n/3:]),
	}
	l.Stable = l.Last <= l.Middle*(1+r.relative)+r.absolute
	if half := all[n/2:]; len(half) >= minSamples {
		slope, tau := trend(half)
		l.Growth, l.Trend = slope*float64(len(half)), tau
		l.Stable = l.Stable && (tau < steadyTau || l.Growth < r.leak)
	}
	return l
}

// trend returns the median slope between pairs of samples, and Kendall's tau: the share of
// increasing pairs minus the share of decreasing pairs.
func trend(all []float64) (slope, tau float64) {
	var slopes []float64
	sum := 0
	for i, a := range all {
		for j := i + 1; j < len(all); j++ {
			slopes = append(slopes, (all[j]-a)/float64(j-i))
			sum += cmp.Compare(all[j], a)
		}
	}
	return median(slopes), float64(sum) / float64(len(slopes))
}
