package main

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// The search for a capacity multiplies the rate by rateStep until the side misses the limits. It then halves the last
	// step as many times as bisections specifies.
	rateStep   = 1.4
	bisections = 3
	maxSteps   = 16
	// latencyWindow is the shortest round in a comparison of latencies. At 30 messages a second, a round of ten seconds
	// would have only 15 sends above its P95.
	latencyWindow = 4 * pointWindow
	// databaseDelay is the round trip to a database in another zone.
	databaseDelay = 2 * time.Millisecond
)

// capacityOf returns a benchmark that measures the capacity and the latency of a layout with actors. It compares them
// with the last release, and with the same layout without actors.
func capacityOf(l layout) func(*suite, context.Context) ([]result, error) {
	return func(s *suite, ctx context.Context) ([]result, error) {
		base, baseDir, err := s.baseline(ctx)
		if err != nil {
			return nil, err
		}
		direct := l
		direct.settings = []string{actorsOff}
		sides := func(seeks sought) []*curve {
			return []*curve{newCurve("actors on", s.dir, l, seeks), newCurve("actors off", s.dir, direct, seeks), newCurve(base, baseDir, l, seeks)}
		}
		found := sides(seekCapacity)
		results, err := s.withCurves(ctx, found, func() ([]result, error) { return s.compareCapacity(found[0], found[1], found[2]) })
		if err != nil {
			return nil, err
		}
		// The latency is measured on new clusters, because the faster side has stored more during its search.
		fresh := sides(seekNothing)
		more, err := s.withCurves(ctx, fresh, func() ([]result, error) {
			withOld, err := s.compareLatency(ctx, fresh[0], fresh[2], found[2].capacity()/2, latencyOfSends(1/keptShare, .8), latencyOfOpenings(1/keptShare, .8))
			if err != nil {
				return nil, err
			}
			withOff, err := s.compareLatency(ctx, fresh[0], fresh[1], found[1].capacity()/2, latencyOfSends(1, .5))
			return append(withOld, withOff...), err
		})
		return append(results, more...), err
	}
}

// compareCapacity compares the capacities that three finished searches have found.
func (s *suite) compareCapacity(on, off, old *curve) ([]result, error) {
	if !brief && min(off.capacity(), old.capacity()) == 0 {
		return nil, errors.New("even the lowest load misses the limits; use an idle machine or a lower --rate")
	}
	gain, actors, direct := capacityRatio(on, old), capacityRatio(on, off), capacityRatio(off, old)
	if on.layout.nodes == 1 && !on.layout.embedded {
		actors = actors.require(atLeast(1.2), actors.Ratio).aim(atLeast(3), actors.Ratio)
		direct = direct.require(atLeast(keptShare), direct.Ratio)
	}
	results := []result{gain.require(atLeast(keptShare), gain.Ratio).aim(atLeast(2), gain.Ratio), actors, direct}
	if s.Plot == "" {
		return results, nil
	}
	return results, writePlot(s.Plot, on, off)
}

// withCurves starts the sides, and measures them in turn at rising rates. It then calls the function then, and verifies
// the data that the sides have stored.
func (s *suite) withCurves(ctx context.Context, sides []*curve, then func() ([]result, error)) (results []result, err error) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // like catbirdctl load
	var setup errgroup.Group
	for _, c := range sides {
		defer func() { err = errors.Join(err, c.close()) }()
		setup.Go(func() error { return c.start(ctx) })
	}
	if err := setup.Wait(); err != nil {
		return nil, err
	}
	steps := maxSteps
	if brief {
		steps = 1
	}
	for range steps {
		for _, c := range sides {
			if rate := c.nextRate(s.Rate / 4); rate > 0 && ctx.Err() == nil {
				p, err := c.measureAt(ctx, rate, s.window(pointWindow))
				if err != nil {
					return nil, err
				}
				c.points = append(c.points, p)
			}
		}
	}
	results, err = then()
	for _, c := range sides {
		err = errors.Join(err, c.verify(ctx))
	}
	return results, err
}

// latency selects a P95 to compare. The fields required and goal are upper limits for its ratio to the other side's
// P95.
type latency struct {
	what           string
	of             figure
	required, goal float64
}

func latencyOfSends(required, goal float64) latency {
	return latency{"a send", func(s chatSample) float64 { return s.SendP95 }, required, goal}
}

func latencyOfOpenings(required, goal float64) latency {
	return latency{"an opening", func(s chatSample) float64 { return s.OpeningP95 }, required, goal}
}

// compareLatency measures two sides in turn at one rate.
func (s *suite) compareLatency(ctx context.Context, ours, other *curve, rate float64, figures ...latency) (results []result, err error) {
	if brief {
		rate = s.Rate
	}
	ours.samples, other.samples = nil, nil
	order := []*curve{ours, other}
	for range min(s.Rounds, maxClusterRounds) {
		for _, c := range order {
			p, err := c.measureAt(ctx, rate, s.window(latencyWindow))
			if err != nil {
				return nil, err
			}
			c.samples = append(c.samples, p.chatSample)
		}
		// In a fixed order, jobs that run once a minute would always slow the same side.
		slices.Reverse(order)
	}
	failed := slices.Max(ours.values(func(s chatSample) float64 { return float64(s.Failed) }))
	for _, f := range figures {
		a, b := ours.median(f.of), other.median(f.of)
		r := result{
			Name: fmt.Sprintf("P95 of %s at %.0f/s, %s / %s", f.what, rate, ours.name, other.name), Ratio: a / b, Valid: failed == 0,
			Catbird: fmt.Sprintf("%.1f ms", a), Baseline: fmt.Sprintf("%.1f ms", b), Notes: fmt.Sprint("errors in the worst round ", failed),
		}
		results = append(results, r.require(atMost(f.required), r.Ratio).aim(atMost(f.goal), r.Ratio))
	}
	return results, context.Cause(ctx)
}

func capacityRatio(ours, baseline *curve) result {
	a, b := ours.capacity(), baseline.capacity()
	return result{
		Name: "capacity, " + ours.name + " / " + baseline.name, Catbird: fmt.Sprintf("%.0f/s", a), Baseline: fmt.Sprintf("%.0f/s", b),
		Ratio: a / b, Target: "none", Valid: true,
	}
}
