package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"catbird/internal/ctxwait"
	"catbird/test/faults"
	"catbird/test/linearizability"
)

// probeInterval is how often the load balancer probes each node.
const probeInterval = 100 * time.Millisecond

// plan lists the planned changes.
var plan = []struct {
	name   faults.Kind
	change func(ctx context.Context, r *run) error
}{
	{"rolling restart", func(ctx context.Context, r *run) error {
		for _, name := range faults.Nodes {
			if err := errors.Join(r.stop(ctx, name), r.start(ctx, name)); err != nil {
				return err
			}
		}
		return nil
	}},
	{"scale out, 3 to 5", func(ctx context.Context, r *run) error { return r.start(ctx, faults.ExtraNodes...) }},
	{"scale in, 5 to 2", func(ctx context.Context, r *run) error {
		return r.stop(ctx, faults.Nodes[0], faults.ExtraNodes[0], faults.Nodes[1])
	}},
	{"back to 3", func(ctx context.Context, r *run) error {
		return errors.Join(r.start(ctx, faults.Nodes[:2]...), r.stop(ctx, faults.ExtraNodes[1]))
	}},
	{"actors off and on", func(ctx context.Context, r *run) error { return r.changeFlags(ctx, false, 100) }},
	{"actors at 40% and on", func(ctx context.Context, r *run) error { return r.changeFlags(ctx, true, 40) }},
	{"drain", func(ctx context.Context, r *run) error { return r.drain(ctx, faults.Nodes[1]) }},
}

// makeChanges makes all planned changes, one after another.
func (r *run) makeChanges(ctx context.Context) error {
	for _, p := range plan {
		if !ctxwait.Sleep(ctx, r.opt.Pause) {
			return nil
		}
		if err := r.injector.Change(ctx, p.name, func(ctx context.Context) error { return p.change(ctx, r) }); err != nil {
			return err
		}
	}
	ctxwait.Sleep(ctx, r.opt.Pause)
	return nil
}

// start starts nodes and waits until they are ready.
func (r *run) start(ctx context.Context, names ...string) error {
	for _, name := range names {
		if err := r.cluster.Start(ctx, name); err != nil {
			return err
		}
		for i := range r.shutdowns {
			if s := &r.shutdowns[i]; s.node == name && s.restarted == 0 {
				s.restarted = r.history.Now()
			}
		}
	}
	return nil
}

// stop shuts nodes down, one after another.
func (r *run) stop(ctx context.Context, names ...string) error {
	for _, name := range names {
		s := shutdown{node: name, began: r.history.Now()}
		if _, err := r.cluster.Stop(ctx, name); err != nil {
			return err
		}
		s.exited = r.history.Now()
		r.shutdowns = append(r.shutdowns, s)
	}
	return nil
}

// flagChangeDuration is how long flags stay changed, long enough for a request of each client.
const flagChangeDuration = 500 * time.Millisecond

// changeFlags changes the feature flags of all nodes, and reverts them after flagChangeDuration.
func (r *run) changeFlags(ctx context.Context, enabled bool, percent int) error {
	err := r.setFlags(ctx, enabled, percent)
	ctxwait.Sleep(ctx, flagChangeDuration)
	return errors.Join(err, r.setFlags(ctx, true, 100))
}

func (r *run) setFlags(ctx context.Context, enabled bool, percent int) error {
	for _, name := range r.cluster.Names() {
		if err := r.cluster.SetFlags(ctx, name, enabled, percent); err != nil {
			return err
		}
	}
	return nil
}

// drain drains a node through the admin API, waits until it owns no conversations, and restarts it.
func (r *run) drain(ctx context.Context, name string) error {
	node := r.cluster.Admin(name)
	if _, err := node.Drain(ctx); err != nil {
		return err
	}
	limit, cancel := context.WithTimeout(ctx, faults.RecoveryTimeout)
	defer cancel()
	for {
		s, err := node.Node(limit)
		if err == nil && s.ActiveActors == 0 && r.cluster.Balancer.ReadyCount() < len(r.cluster.Nodes()) {
			break
		}
		if !ctxwait.Sleep(limit, probeInterval/2) {
			return fmt.Errorf("node %s still owns %d conversations after a drain: %w", name, s.ActiveActors, errors.Join(err, limit.Err()))
		}
	}
	return errors.Join(r.stop(ctx, name), r.start(ctx, name))
}

// maxExamples limits how many failed requests a finding lists.
const maxExamples = 5

// checkFailures returns a finding if attempts failed, except those that accept allows.
func checkFailures(ops []linearizability.Op, accept func(linearizability.Op) bool) []Finding {
	var text []string
	n := 0
	for _, op := range ops {
		if isConclusive(op) || accept(op) {
			continue
		}
		if n++; n <= maxExamples {
			text = append(text, fmt.Sprintf("%7.2fs to %.2fs  %s of %s at %s: %s", op.Call.Seconds(), op.Return.Seconds(), op.Kind, op.Convo, op.Node, responseCode(op)))
		}
	}
	if n == 0 {
		return nil
	}
	return []Finding{{Rule: "planned changes do not fail requests", Text: fmt.Sprintf("%d of %d failed:\n%s", n, len(ops), strings.Join(text, "\n"))}}
}
