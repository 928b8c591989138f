package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
)

// SoakOptions configures [Soak].
type SoakOptions struct {
	Binary        string        // path of the server binary; required
	Duration      time.Duration // duration of the load; required
	Clients       int           // number of concurrent clients
	Accounts      int           // number of accounts that sign in at each node before the load
	Conversations int           // number of conversations that the second phase loads, once each
	ActorMax      int           // ACTOR_MAX of the node in the second phase
	ProfileDir    string        // receives each node's heap profile at the end of the load
	Log           io.Writer     // receives progress messages
}

// SoakReport is the result of [Soak].
type SoakReport struct {
	Load *workload.Report
	// Usage is the resource usage of each node under load.
	Usage []resourceUsage
	// BoundedUsage is the resource usage of the node in the second phase.
	BoundedUsage  []resourceUsage
	Conversations int // number of conversations that this node loaded
	PeakActors    int // highest number of conversations in its memory
	ActorMax      int // its ACTOR_MAX
}

// OK reports whether resource usage was stable, no operation failed, all data is correct, and the
// node stayed within ACTOR_MAX.
func (r SoakReport) OK() bool {
	grows := func(l resourceUsage) bool { return !l.Stable }
	return r.Load.OK() && r.Load.Total.Failed == 0 && !slices.ContainsFunc(r.Usage, grows) && !slices.ContainsFunc(r.BoundedUsage, grows) &&
		0 < r.PeakActors && r.PeakActors <= r.ActorMax
}

// Soak runs a cluster of three server processes at full load and measures their memory,
// goroutines, connections and files. In a second phase, one node loads more conversations than
// ACTOR_MAX allows in memory.
func Soak(ctx context.Context, o SoakOptions) (report SoakReport, err error) {
	bed, err := startTestbed(ctx, o.Binary, "a", "b", "c")
	if err != nil {
		return report, err
	}
	defer func() { err = errors.Join(err, bed.close()) }()
	for _, n := range bed.Nodes() {
		fmt.Fprintf(o.Log, "signing in %d accounts at node %s\n", o.Accounts, n.Name)
		if err := fillTokenCaches(ctx, n, o.Accounts); err != nil {
			return report, fmt.Errorf("sign in at node %s: %w", n.Name, err)
		}
	}
	fmt.Fprintf(o.Log, "%d clients for %v\n", o.Clients, o.Duration)
	if report.Load, report.Usage, err = soakLoad(ctx, bed, o); err != nil {
		return report, fmt.Errorf("load: %w", err)
	}
	if err := saveHeapProfiles(ctx, bed, o); err != nil {
		return report, fmt.Errorf("save the heap profiles: %w", err)
	}
	fmt.Fprintf(o.Log, "loading %d conversations on a node with ACTOR_MAX=%d\n", o.Conversations, o.ActorMax)
	if err := soakActors(ctx, bed, o, &report); err != nil {
		return report, fmt.Errorf("load conversations: %w", err)
	}
	return report, nil
}

// saveHeapProfiles writes NAME.pprof for each node.
func saveHeapProfiles(ctx context.Context, bed *testbed, o SoakOptions) error {
	if err := os.MkdirAll(o.ProfileDir, 0o755); err != nil {
		return err
	}
	for _, n := range bed.Nodes() {
		profile, err := bed.Admin(n.Name).Request(ctx, http.MethodGet, "/profiles/heap", nil)
		if err != nil {
			return err
		}
		path := filepath.Join(o.ProfileDir, n.Name+".pprof")
		if err := os.WriteFile(path, profile, 0o644); err != nil {
			return err
		}
		fmt.Fprintf(o.Log, "heap of node %s: go tool pprof -top %s\n", n.Name, path)
	}
	return nil
}

// fillTokenCaches lets accounts create a session at a node and use it once. Each member that the load
// adds is a new account, so a node's memory can only be steady once these caches are full.
func fillTokenCaches(ctx context.Context, n *harness.Node, accounts int) error {
	api, err := catbird.New(catbird.Config{BaseURLs: []string{"http://" + n.ClientAddr()}, Token: catbird.HS256([]byte(harness.Secret), "")})
	if err != nil {
		return err
	}
	defer api.Close()
	work, ctx := errgroup.WithContext(ctx)
	work.SetLimit(64)
	for i := range accounts {
		work.Go(func() error {
			_, err := api.As(fmt.Sprintf("did:plc:soak%s%d", n.Name, i)).GetBlocks(ctx, 1, "")
			return err
		})
	}
	return work.Wait()
}

// soakLoad sends requests to all nodes and measures their resource usage.
func soakLoad(ctx context.Context, bed *testbed, o SoakOptions) (*workload.Report, []resourceUsage, error) {
	var urls []string
	for _, n := range bed.Nodes() {
		urls = append(urls, "http://"+n.ClientAddr())
	}
	db, err := pgx.Connect(ctx, bed.postgres.URL())
	if err != nil {
		return nil, nil, err
	}
	defer db.Close(ctx)
	interval := max(o.Duration/120, time.Second)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var sampler usageSampler
	var sampling sync.WaitGroup
	stop := make(chan struct{})
	stopSampling := sync.OnceFunc(func() { close(stop) })
	sampling.Go(func() {
		t := time.NewTicker(interval)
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
		Clients: o.Clients, Duration: o.Duration, VerifyTimeout: o.Duration + time.Minute,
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

// soakActors replaces the cluster with one node, loads o.Conversations on it, and measures its
// resource usage.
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
	r.BoundedUsage = sampler.report()
	return nil
}

// PrintSoak writes the report as tables.
func PrintSoak(w io.Writer, r SoakReport) error {
	if err := r.Load.Write(w); err != nil {
		return err
	}
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "\nnode\tresource\tstart\tmiddle\tend\tmaximum\tgrowth\t")
	for _, l := range slices.Concat(r.Usage, r.BoundedUsage) {
		outcome := "stable"
		if !l.Stable {
			outcome = "GROWS"
		}
		fmt.Fprintf(t, "%s\t%s\t%.0f\t%.0f\t%.0f\t%.0f\t%+.1f\t%s\n", l.Node, l.Resource, l.First, l.Middle, l.Last, l.Peak, l.Growth, outcome)
	}
	fmt.Fprintf(t, "\n%d conversations loaded once each: at most %d in memory, ACTOR_MAX %d\n", r.Conversations, r.PeakActors, r.ActorMax)
	return t.Flush()
}
