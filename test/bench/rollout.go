package main

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/test/harness"
)

// chartPause is the chart's default of both drainDelaySeconds and minReadySeconds, which set the pace of a rolling restart.
const chartPause = 5 * time.Second

// rollout is three nodes under the everyday load that take the steps of docs/migration.md.
type rollout struct {
	everyday
	meter      meter
	restarting atomic.Value // the name of the node that gets no new connections
}

// rolloutSteps checks the success criteria of docs/migration.md at each step, from the nodes' own metrics.
func (s *suite) rolloutSteps(ctx context.Context) (results []result, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	settings := []string{actorsOff, "DRAIN_DELAY=" + shortened(chartPause).String()}
	r := &rollout{dir: s.dir, layout: layout{nodes: 3, settings: settings}}
	transport := catbird.NewTransport()
	transport.Proxy, transport.DialContext = nil, r.dial
	r.transport = transport
	for _, name := range nodeNames {
		r.urls = append(r.urls, "http://"+name)
	}
	defer func() { err = errors.Join(err, r.close()) }()
	rate := s.Rate / 4 // a restart needs spare CPU, and all three nodes share this machine
	if err := r.start(ctx); err != nil {
		return nil, err
	}
	if err := r.grow(ctx, rate); err != nil {
		return nil, err
	}
	var load sync.WaitGroup
	load.Go(func() { runCohorts(ctx, r.engines, rate, time.Hour) })
	results, err = r.run(ctx, s.window(everydayWindow))
	for _, cohort := range r.engines {
		cohort.Stop()
	}
	load.Wait()
	return results, errors.Join(err, r.verify(ctx))
}

type rolloutStep struct {
	name    string
	percent int
	restart bool
	load    bool // bring every conversation into memory first, as a few minutes of traffic would
}

func (r *rollout) run(ctx context.Context, window time.Duration) (results []result, err error) {
	ctxwait.Sleep(ctx, shortened(warmUp))
	if _, err := r.meter.take(ctx, r.bed.Nodes()); err != nil {
		return nil, err
	}
	steps := []rolloutStep{
		{name: "actors off"},
		{name: "10 %", percent: 10},
		{name: "50 %", percent: 50},
		{name: "100 %", percent: 100},
		{name: "rolling restart", percent: 100, restart: true},
		{name: "rollback"},
	}
	// The first steps are not comparable, because the backlog of the absent accounts grows for some minutes.
	firstTurn := len(steps)
	turn := []rolloutStep{{name: "100 % again", percent: 100}, {name: "100 %, all in memory", percent: 100, load: true}, {name: "off again"}}
	steps = append(steps, slices.Repeat(turn, maxClusterRounds)...)
	var p95, cold, warm []float64
	for _, step := range steps {
		if err := r.take(ctx, step); err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		ctxwait.Sleep(ctx, window)
		row, took, err := r.check(ctx, step.name, step.percent > 0)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		results, p95 = append(results, row), append(p95, took)
	}
	for i := firstTurn; i < len(p95); i += len(turn) {
		off := (p95[i-1] + p95[i+2]) / 2
		cold, warm = append(cold, p95[i]/off), append(warm, p95[i+1]/off)
	}
	compare := func(when string, ratios []float64) result {
		return result{Name: "P95 at 100 % / actors off, " + when, Ratio: median(ratios), Valid: true}.require(atMost(1), median(ratios))
	}
	return append(results, compare("while conversations are being loaded", cold), compare("with all in memory", warm)), nil
}

// loadAll brings every conversation into its owner's memory. The errors in that time count, but the latencies do not.
func (r *rollout) loadAll(ctx context.Context) error {
	for _, cohort := range r.engines {
		for _, g := range cohort.Groups() {
			if _, err := cohort.Client().As(g.Members[0]).GetEpoch(ctx, g.ID); err != nil {
				return err
			}
		}
	}
	return r.meter.dropLatencies(ctx, r.bed.Nodes())
}

// take applies a step to one node after the other.
func (r *rollout) take(ctx context.Context, step rolloutStep) (err error) {
	if step.load {
		return r.loadAll(ctx)
	}
	for _, n := range r.bed.Nodes() {
		if step.restart {
			err = r.restart(ctx, n)
			ctxwait.Sleep(ctx, shortened(chartPause))
		} else {
			_, err = r.bed.Admin(n.Name).SetFlags(ctx, new(step.percent > 0), &step.percent)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// check applies the criteria to the time since its last call. Its search for duplicate epochs reads all logs, which
// an operator does only every few days. So the errors during that search count, but the latencies do not.
func (r *rollout) check(ctx context.Context, step string, hasActors bool) (row result, p95 float64, err error) {
	got, meterErr := r.meter.take(ctx, r.bed.Nodes())
	clients, p95 := r.takeSample(0), got.p95()
	actors, actorsErr := r.sumMetric("actor_registry_active_actors")
	integrity, err := r.bed.Admin(nodeNames[0]).Integrity(ctx, "")
	during, duringErr := r.meter.take(ctx, r.bed.Nodes())
	got.errors, clients.Failed = got.errors+during.errors, clients.Failed+r.takeSample(0).Failed
	for labels, count := range got.failed {
		fmt.Fprintf(os.Stderr, "  %s: %.0f errors with %s\n", step, count, labels)
	}
	return result{
		Name: step + ", P95 in ms", Catbird: fmt.Sprintf("%.1f", p95), Target: fmt.Sprint("< ", maxSendP95),
		Valid:  integrity.DuplicateEpochs.Count == 0 && max(got.errors, float64(clients.Failed)) < maxErrorShare*got.requests,
		Missed: !(p95 < maxSendP95) || hasActors != (actors > 0),
		Notes: fmt.Sprintf("%d duplicate epochs, %.0f errors in %.0f requests, %.0f actors; clients: P95 of a send %.1f ms, %d errors %s",
			integrity.DuplicateEpochs.Count, got.errors, got.requests, actors, clients.SendP95, clients.Failed, clients.Error),
	}, p95, errors.Join(err, meterErr, actorsErr, duringErr)
}

// restart replaces a node with one that has actors on. It reads the metrics of the old one for as long as that responds.
func (r *rollout) restart(ctx context.Context, n *harness.Node) error {
	r.restarting.Store(n.Name)
	defer r.restarting.Store("")
	var reader sync.WaitGroup
	reader.Go(func() {
		for r.meter.read(ctx, n) == nil {
			ctxwait.Sleep(ctx, 200*time.Millisecond)
		}
	})
	_, err := r.bed.Stop(ctx, n.Name)
	if reader.Wait(); err != nil {
		return err
	}
	_, err = r.bed.Start(ctx, harness.NodeConfig{Name: n.Name, Env: slices.Concat(r.env, []string{"ENABLE_ACTOR_SYSTEM=true"})})
	return err
}

// dial connects to a node by its name. Like a load balancer, it connects to the next node while the named one restarts.
func (r *rollout) dial(ctx context.Context, network, address string) (net.Conn, error) {
	name, _, _ := net.SplitHostPort(address) // the dialer reports an invalid address
	if i := slices.Index(nodeNames, name); i >= 0 {
		if r.restarting.Load() == name {
			name = nodeNames[(i+1)%len(nodeNames)]
		}
		n, err := r.bed.Node(name)
		if err != nil {
			return nil, err
		}
		address = n.ClientAddr()
	}
	return (&net.Dialer{}).DialContext(ctx, network, address)
}
