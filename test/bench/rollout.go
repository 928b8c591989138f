package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/router/admin"
	"catbird/test/harness"
)

// chartPause is the chart's default of both drainDelaySeconds and minReadySeconds, which set the pace of a rolling restart.
const chartPause = 5 * time.Second

// rollout is three nodes under the everyday load that take the steps of docs/migration.md.
type rollout struct {
	everyday
	restarting atomic.Value // the name of the node that gets no new connections
}

// rolloutSteps reports the nodes' own verdict at each step of a plan.
func (s *suite) rolloutSteps(ctx context.Context) (results []result, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	settings := []string{"ACTOR_ROLLOUT_PERCENT=0", "DRAIN_DELAY=" + shortened(chartPause).String()}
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

// run ends each step by a command, because its own evidence would take many minutes at this rate.
func (r *rollout) run(ctx context.Context, window time.Duration) (results []result, err error) {
	send := func(action string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := r.bed.Admin(nodeNames[0]).ControlRollout(ctx, admin.RolloutCommand{Action: action})
			return err
		}
	}
	ctxwait.Sleep(ctx, shortened(warmUp))
	r.takeSample(0)
	for _, step := range []struct {
		name string
		take func(context.Context) error
	}{
		{"10 %", send("start")}, {"50 %", send("advance")}, {"100 %", send("advance")}, {"rolling restart", r.restartAll}, {"rollback", r.rollBack},
	} {
		if err := step.take(ctx); err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		ctxwait.Sleep(ctx, 2*window) // the verdict lags by a round
		row, err := r.check(ctx, step.name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", step.name, err)
		}
		results = append(results, row)
	}
	return results, nil
}

// check returns the verdict on the current step, and what the clients have seen since its last call.
func (r *rollout) check(ctx context.Context, step string) (result, error) {
	v, err := r.bed.Admin(nodeNames[0]).Rollout(ctx)
	actors, actorsErr := r.sumMetric("actor_registry_active_actors")
	clients := r.takeSample(0)
	p95, notes := clients.SendP95, ""
	if v.IsUnderWay() {
		p95 = v.Actors.P95
		for _, c := range v.Criteria {
			notes += fmt.Sprintf("%s %s/%s %s, ", c.Name, c.Actors, cmp.Or(c.Direct, "-"), c.Verdict)
		}
	}
	missed := slices.ContainsFunc(v.Criteria, func(c admin.Criterion) bool { return c.Verdict == admin.CriterionMissed })
	return result{
		Name: step + ", P95 in ms", Catbird: fmt.Sprintf("%.1f", p95), Target: fmt.Sprint("< ", maxSendP95),
		Valid:  v.State != admin.RolloutRolledBack && float64(clients.Failed) < maxErrorShare*clients.Operations,
		Missed: missed || !(p95 > 0 && p95 < maxSendP95) || v.IsUnderWay() != (actors > 0),
		Notes:  fmt.Sprintf("%s%.0f actors; clients: P95 of a send %.1f ms, %d errors %s%s", notes, actors, clients.SendP95, clients.Failed, clients.Error, v.Reason),
	}, errors.Join(err, actorsErr)
}

// restartAll restarts one node after the other, at the pace of the chart.
func (r *rollout) restartAll(ctx context.Context) error {
	for _, name := range r.bed.Names() {
		r.restarting.Store(name)
		_, err := r.bed.Stop(ctx, name)
		if err == nil {
			_, err = r.bed.Start(ctx, harness.NodeConfig{Name: name, Env: r.env})
		}
		if r.restarting.Store(""); err != nil {
			return err
		}
		ctxwait.Sleep(ctx, shortened(chartPause))
	}
	return nil
}

// rollBack sends a rollback to one node. The others read it from the database.
func (r *rollout) rollBack(ctx context.Context) error {
	_, err := r.bed.Admin(nodeNames[0]).ChangeFlags(ctx, admin.FlagChange{ActorSystem: new(false), All: time.Now()})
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
