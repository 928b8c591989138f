package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
)

// SoakOptions configures [Soak].
type SoakOptions struct {
	For     time.Duration // duration of the load; required
	Clients int           // concurrent
	// Conversations is the number of conversations that are loaded once each, by a node with this
	// ACTOR_MAX.
	Conversations, ActorMax int
	Program                 string // the server binary; required
	Log                     io.Writer
}

// SoakReport is the result of [Soak].
type SoakReport struct {
	Load *workload.Report
	// Usage has the usage of each resource by each node under load.
	Usage []resourceUsage
	// Bounded has the usage of the node with ActorMax while it loaded the Conversations
	// conversations. It had at most PeakActors in memory.
	Bounded                   []resourceUsage
	Conversations, PeakActors int
	ActorMax                  int
}

// OK reports whether no resource usage grows, no operation failed, and all data is correct.
func (r SoakReport) OK() bool {
	grows := func(l resourceUsage) bool { return !l.Stable }
	return r.Load.OK() && r.Load.Total.Failed == 0 && !slices.ContainsFunc(r.Usage, grows) && !slices.ContainsFunc(r.Bounded, grows) &&
		0 < r.PeakActors && r.PeakActors <= r.ActorMax
}

// Soak runs a cluster of three server processes at full load and measures their memory,
// goroutines, connections and files. Then one node loads more conversations than ACTOR_MAX.
func Soak(ctx context.Context, o SoakOptions) (report SoakReport, err error) {
	bed, err := startTestbed(ctx, o.Program, "a", "b", "c")
	if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, bed.close()) }()
	fmt.Fprintf(o.Log, "%d clients for %v\n", o.Clients, o.For)
	if report.Load, report.Usage, err = soakLoad(ctx, bed, o); err != nil {
		return report, fmt.Errorf("load: %w", err)
	}
	fmt.Fprintf(o.Log, "loading %d conversations on a node with ACTOR_MAX=%d\n", o.Conversations, o.ActorMax)
	if err := soakActors(ctx, bed, o, &report); err != nil {
		return report, fmt.Errorf("load conversations: %w", err)
	}
	return report, nil
}

// soakLoad sends requests to all nodes and measures their resource usage.
func soakLoad(ctx context.Context, bed *testbed, o SoakOptions) (*workload.Report, []resourceUsage, error) {
	var urls []string
	for _, n := range bed.Nodes() {
		urls = append(urls, "http://"+n.Clients())
	}
	db, err := pgx.Connect(ctx, bed.postgres.URL())
	if err != nil {
		return nil, nil, err
	}
	defer db.Close(ctx)
	every := max(o.For/120, time.Second)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var sampler usageSampler
	var sampling sync.WaitGroup
	stop := make(chan struct{})
	stopSampling := sync.OnceFunc(func() { close(stop) })
	sampling.Go(func() {
		t := time.NewTicker(every)
		defer t.Stop()
		for {
			select {
			case <-stop:
				return
			case <-t.C:
			}
			if err := sampler.sample(ctx, bed, db); err != nil {
				cancel(err)
				return
			}
		}
	})
	last := time.Now()
	engine, err := workload.New(workload.Config{
		BaseURLs: urls, Token: catbird.HS256([]byte(harness.Secret), ""), Conversations: 500, Members: 5, MessageBytes: 256,
		Clients: o.Clients, Duration: o.For, VerifyTimeout: o.For + time.Minute,
		Progress: func(p workload.Progress) {
			if p.Phase != workload.Loading && sampler.started() {
				stopSampling() // the verification is not part of the load
			}
			if time.Since(last) > 15*time.Second {
				last = time.Now()
				fmt.Fprintf(o.Log, "%s for %v: %d done, %.0f a second, %d failed\n",
					p.Phase, p.Elapsed.Round(time.Second), p.OK+p.Conflicts, p.PerSecond, p.Failed)
			}
		},
	})
	var report *workload.Report
	if err == nil {
		report, err = engine.Run(ctx)
	}
	stopSampling()
	sampling.Wait()
	return report, sampler.report(), err
}

// soakActors loads many conversations on one node.
func soakActors(ctx context.Context, bed *testbed, o SoakOptions, r *SoakReport) error {
	for _, n := range bed.Nodes() {
		if _, err := bed.Stop(ctx, n.Name); err != nil {
			return err
		}
	}
	if _, err := bed.Start(ctx, harness.NodeConfig{Name: "bounded", Env: []string{fmt.Sprintf("ACTOR_MAX=%d", o.ActorMax)}}); err != nil {
		return err
	}
	ids, err := bed.insertConvos(ctx, o.Conversations)
	if err != nil {
		return err
	}
	r.ActorMax = o.ActorMax
	var sampler usageSampler
	for chunk := range slices.Chunk(ids, max(len(ids)/60, 1)) {
		if err := bed.activate(ctx, chunk); err != nil {
			return err
		}
		if err := sampler.sample(ctx, bed, nil); err != nil {
			return err
		}
		actors, err := readMetric(bed.Balancer.Next(), "actor_registry_active_actors")
		if err != nil {
			return err
		}
		r.Conversations, r.PeakActors = r.Conversations+len(chunk), max(r.PeakActors, int(actors))
	}
	r.Bounded = sampler.report()
	return nil
}

// PrintSoak writes the report as tables.
func PrintSoak(w io.Writer, r SoakReport) error {
	if err := r.Load.Write(w); err != nil {
		return err
	}
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "\nnode\tresource\tstart\tmiddle\tend\tmaximum\tgrowth\t")
	for _, l := range slices.Concat(r.Usage, r.Bounded) {
		outcome := "stable"
		if !l.Stable {
			outcome = "GROWS"
		}
		fmt.Fprintf(t, "%s\t%s\t%.0f\t%.0f\t%.0f\t%.0f\t%+.1f\t%s\n", l.Node, l.Resource, l.First, l.Middle, l.Last, l.Peak, l.Growth, outcome)
	}
	fmt.Fprintf(t, "\n%d conversations loaded once each: at most %d in memory, ACTOR_MAX %d\n", r.Conversations, r.PeakActors, r.ActorMax)
	return t.Flush()
}
