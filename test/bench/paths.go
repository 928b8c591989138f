package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"catbird/cluster/dispatch"
	"catbird/internal/ctxwait"
	"catbird/internal/workload"
)

const (
	pathConversations = 2000
	// Rounds continue until each ratio is known to within pathPrecision, at a confidence of 95%.
	pathPrecision = .04
	maxPathRounds = 40
	releaseWithin = time.Minute
)

var halfRollout = dispatch.Flags{ActorSystem: true, RolloutPercent: 50}

// pathSamples are the latencies of sends in milliseconds, by their path.
type pathSamples struct{ actors, direct []float64 }

// ratio returns the P95 with actors divided by that without, and the relative half-width of its confidence interval.
func (p *pathSamples) ratio() (ratio, margin float64) {
	return quantile(p.actors, .95) / quantile(p.direct, .95), math.Hypot(p95Margin(p.actors), p95Margin(p.direct))
}

// p95Margin returns the relative half-width of the 95% confidence interval of a P95. The number of values below the
// true P95 has a binomial distribution, whatever the distribution of the values.
func p95Margin(values []float64) float64 {
	spread := 1.96 * math.Sqrt(.95*.05/float64(max(len(values), 1)))
	return (quantile(values, .95+spread) - quantile(values, max(.95-spread, 0))) / 2 / quantile(values, .95)
}

func (p *pathSamples) isPrecise() bool {
	_, margin := p.ratio()
	return margin <= pathPrecision
}

// result fails unless the figure is precise enough to tell 5% apart.
func (p *pathSamples) result(when string, required, goal float64) result {
	ratio, margin := p.ratio()
	return result{
		Name: "P95 of a send, actors / direct path, " + when, Ratio: ratio, Valid: brief || p.isPrecise(),
		Catbird: fmt.Sprintf("%.2f ms", quantile(p.actors, .95)), Baseline: fmt.Sprintf("%.2f ms", quantile(p.direct, .95)),
		Notes: fmt.Sprintf("± %.1f%%, from %d and %d sends", 100*margin, len(p.actors), len(p.direct)),
	}.require(atMost(required), ratio).aim(atMost(goal), ratio)
}

// paths is three nodes whose actors serve half of the conversations, so that both paths meet the same conditions.
type paths struct {
	chatCluster
	conversations int
	chosen        atomic.Int64 // the conversations that the current pass has started with

	passMu  sync.Mutex
	into    *pathSamples
	sendErr error
}

// comparePaths compares the P95 of sends with and without actors, for conversations that are cold and in memory.
func (s *suite) comparePaths(ctx context.Context) (results []result, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	p := &paths{conversations: reduced(pathConversations)}
	defer func() { err = errors.Join(err, p.close()) }()
	if err := p.start(ctx, s.dir, layout{nodes: 3}); err != nil {
		return nil, err
	}
	if err := p.addSenders(ctx, workload.Config{Conversations: p.conversations, Rate: s.Rate, Choose: p.choose, Observe: p.record}); err != nil {
		return nil, err
	}
	if err := errors.Join(p.pass(ctx, s.Rate, &pathSamples{}), p.settle(ctx)); err != nil { // a warm-up
		return nil, err
	}
	var cold, warm pathSamples
	for round := range maxPathRounds {
		if round >= s.Rounds && (brief || cold.isPrecise() && warm.isPrecise()) {
			break
		}
		if err := errors.Join(p.unload(ctx), p.pass(ctx, s.Rate, &cold), p.pass(ctx, s.Rate, &warm)); err != nil {
			return nil, err
		}
	}
	return []result{cold.result("cold", 1, .8), warm.result("in memory", .9, .5)}, p.verify(ctx)
}

// unload removes all conversations from memory, and then lets actors serve half of them.
func (p *paths) unload(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, releaseWithin)
	defer cancel()
	if err := p.setRollout(ctx, 0); err != nil {
		return err
	}
	for ctxwait.Sleep(ctx, 100*time.Millisecond) {
		if actors, err := p.sumMetric("actor_registry_active_actors"); err != nil {
			return err
		} else if actors == 0 {
			defer ctxwait.Sleep(ctx, shortened(3*time.Second)) // gossip spreads the flags
			return p.setRollout(ctx, halfRollout.RolloutPercent)
		}
	}
	return fmt.Errorf("wait for the actors to stop: %w", context.Cause(ctx))
}

// pass sends one message to each conversation.
func (p *paths) pass(ctx context.Context, rate float64, into *pathSamples) error {
	p.chosen.Store(0)
	p.into = into
	for left := p.conversations; left > 0 && ctx.Err() == nil; left = p.conversations - int(p.chosen.Load()) {
		p.engines[0].Adjust(time.Duration(float64(left+1)/rate*float64(time.Second)), rate)
		p.engines[0].Load(ctx)
	}
	return errors.Join(p.sendErr, context.Cause(ctx))
}

func (p *paths) choose(int) (workload.Op, int) {
	if next := int(p.chosen.Add(1)) - 1; next < p.conversations {
		return workload.SendMessage, next
	}
	return "", 0
}

func (p *paths) record(o workload.Operation) {
	p.passMu.Lock()
	defer p.passMu.Unlock()
	switch took := millis(o.Done.Sub(o.Sent)); {
	case o.Err != nil:
		p.sendErr = o.Err
	case halfRollout.Covers(o.Convo):
		p.into.actors = append(p.into.actors, took)
	default:
		p.into.direct = append(p.into.direct, took)
	}
}
