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
	// The search for a capacity multiplies the rate by rateStep until the side misses the limits, and then halves the last
	// step this many times.
	rateStep   = 1.4
	bisections = 3
	maxSteps   = 16
	// databaseDelay is the round trip to a database in another zone.
	databaseDelay = 2 * time.Millisecond
)

// capacityOne compares one node with actors, without them, and the last release both ways.
func (s *suite) capacityOne(ctx context.Context) ([]result, error) {
	base, baseDir, err := s.baseline(ctx)
	if err != nil {
		return nil, err
	}
	on, off := s.onAndOff(layout{nodes: 1}, seekCapacity|seekPeak)
	old, oldOff := newCurve(base, baseDir, on.layout, seekPeak), newCurve(base+", actors off", baseDir, off.layout, seekPeak)
	results, err := s.searchAndCompare(ctx, atMost(1), atMost(.3), on, off, old, oldOff)
	capacity, peak := ratioOf("capacity", on, off, (*curve).capacity), ratioOf("throughput at saturation", on, old, (*curve).peak)
	direct := ratioOf("throughput at saturation", off, oldOff, (*curve).peak)
	if err == nil && s.Plot != "" {
		err = writePlot(s.Plot, on, off)
	}
	return append(results,
		capacity.require(atLeast(1.2), capacity.Ratio).aim(atLeast(3), capacity.Ratio),
		peak.require(atLeast(keptShare), peak.Ratio),
		direct.require(atLeast(keptShare), direct.Ratio),
	), err
}

// capacityOf returns a benchmark that compares actors on and off. The bounds are for the ratio of a send's P95.
func capacityOf(l layout, required, goal bound) func(*suite, context.Context) ([]result, error) {
	return func(s *suite, ctx context.Context) ([]result, error) {
		on, off := s.onAndOff(l, seekCapacity)
		results, err := s.searchAndCompare(ctx, required, goal, on, off)
		return append(results, ratioOf("capacity", on, off, (*curve).capacity)), err
	}
}

// searchAndCompare completes the curves, and then compares the latency with actors on and off. That comparison uses
// new clusters, because the faster side has stored more during its search, which slows its queries.
func (s *suite) searchAndCompare(ctx context.Context, required, goal bound, on, off *curve, others ...*curve) ([]result, error) {
	if _, err := s.withCurves(ctx, append([]*curve{on, off}, others...), func() ([]result, error) { return nil, nil }); err != nil {
		return nil, err
	}
	capacity := off.capacity()
	if brief {
		capacity = s.Rate
	} else if capacity == 0 {
		return nil, errors.New("without actors, even the lowest load misses the limits; use an idle machine or a lower --rate")
	}
	on, off = s.onAndOff(on.layout, 0)
	return s.withCurves(ctx, []*curve{on, off}, func() ([]result, error) { return s.compareLatency(ctx, on, off, capacity, required, goal) })
}

func (s *suite) onAndOff(l layout, seeks sought) (on, off *curve) {
	on = newCurve("actors on", s.dir, l, seeks)
	l.settings = []string{actorsOff}
	return on, newCurve("actors off", s.dir, l, seeks)
}

// withCurves starts the sides, measures them in turn at rising rates, calls then, and verifies what they have stored.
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

// compareLatency compares the P95 of a send at a third, two thirds and all of the capacity without actors.
func (s *suite) compareLatency(ctx context.Context, on, off *curve, capacity float64, required, goal bound) (results []result, err error) {
	order := []*curve{on, off}
	for thirds := 1.0; thirds <= 3; thirds++ {
		rate := capacity * thirds / 3
		var ours, theirs []float64
		failed := 0
		for range min(s.Rounds, maxClusterRounds) {
			for _, c := range order {
				p, err := c.measureAt(ctx, rate, s.window(pointWindow))
				if err != nil {
					return nil, err
				}
				if c == on {
					ours, failed = append(ours, p.SendP95), failed+p.Failed
				} else {
					theirs = append(theirs, p.SendP95)
				}
			}
			slices.Reverse(order) // a round takes a minute, so the jobs of each minute would always meet the same side
		}
		r := result{
			Name: fmt.Sprintf("P95 of a send at %.0f/s, actors on / off", rate), Ratio: median(ours) / median(theirs), Valid: failed == 0,
			Catbird: fmt.Sprintf("%.1f ms", median(ours)), Baseline: fmt.Sprintf("%.1f ms", median(theirs)), Notes: fmt.Sprint("errors ", failed),
		}
		results = append(results, r.require(required, r.Ratio).aim(goal, r.Ratio))
	}
	return results, context.Cause(ctx)
}

func ratioOf(what string, ours, baseline *curve, of func(*curve) float64) result {
	a, b := of(ours), of(baseline)
	return result{
		Name: what + ", " + ours.name + " / " + baseline.name, Catbird: fmt.Sprintf("%.0f/s", a), Baseline: fmt.Sprintf("%.0f/s", b),
		Ratio: a / b, Target: "none", Valid: true,
	}
}
