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
	for _, name := range nodeNames[:r.layout.nodes] {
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
	for _, step := range steps {
		if err := r.take(ctx, step); err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		ctxwait.Sleep(ctx, window)
		row, err := r.check(ctx, step.name, step.percent > 0)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		results = append(results, row)
	}
	return results, nil
}

// take applies a step to one node after the other.
func (r *rollout) take(ctx context.Context, step rolloutStep) error {
	if !step.restart {
		return r.setRollout(ctx, step.percent)
	}
	for _, n := range r.bed.Nodes() {
		if err := r.restart(ctx, n); err != nil {
			return err
		}
		ctxwait.Sleep(ctx, shortened(chartPause))
	}
	return nil
}

// check applies the criteria to the time since its last call. Its search for duplicate epochs reads all logs, which
// an operator does only every few days. So the errors during that search count, but the latencies do not.
func (r *rollout) check(ctx context.Context, step string, hasActors bool) (result, error) {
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
	}, errors.Join(err, meterErr, actorsErr, duringErr)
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
	if i := slices.Index(nodeNames[:], name); i >= 0 {
		if r.restarting.Load() == name {
			name = nodeNames[(i+1)%r.layout.nodes]
		}
		n, err := r.bed.Node(name)
		if err != nil {
			return nil, err
		}
		address = n.ClientAddr()
	}
	return (&net.Dialer{}).DialContext(ctx, network, address)
}
