package main

import (
	"context"
	"fmt"
	"math"
	"os"
	"sync"
	"time"

	"catbird/internal/ctxwait"
	"catbird/internal/workload"
)

const (
	// A load is within the capacity if it stays below these limits. Times are in milliseconds.
	maxSendP95    = 50
	maxOpeningP95 = 500
	maxErrorShare = 1e-4
	// A side is saturated if it completes less than this share of the load.
	saturatedBelow = .85
	// pointWindow is the shortest measurement.
	pointWindow = pushInterval
)

// point is the result of the everyday load at rate messages a second.
type point struct {
	rate float64
	chatSample
}

func messagesPerOpening() float64 {
	mix := workload.EverydayMix()
	return float64(mix[workload.SendMessage]) / float64(mix[workload.OpenApp])
}

// completed returns the rate that the side has sustained, in messages a second. The openings are converted to messages,
// and the lower of the two rates counts.
func (p *point) completed() float64 {
	return min(p.Messages, p.Openings*messagesPerOpening()) / p.Seconds
}

func (p *point) fallsShort() bool {
	isStrained := p.Failed > 0 || p.Openings == 0 || p.OpeningP95 >= maxOpeningP95
	return isStrained && p.completed() < saturatedBelow*p.rate
}

func (p *point) isWithinLimits() bool {
	if brief {
		return p.Messages > 0
	}
	return p.Messages > 0 && p.Openings > 0 && p.SendP95 < maxSendP95 && p.OpeningP95 < maxOpeningP95 && float64(p.Failed) < maxErrorShare*p.Operations
}

// curve is a cluster under the everyday load, and its results at several rates. Its clients do not retry, so every
// refusal counts as a failure.
type curve struct {
	everyday
	seeks    sought
	points   []point
	passed   bool // the rates have risen beyond the capacity or peak that the search seeks
	bisected int
}

// sought is the figure that a search must find.
type sought int

const (
	seekNothing sought = iota
	seekCapacity
	seekPeak
)

func newCurve(name, dir string, l layout, seeks sought) *curve {
	return &curve{seeks: seeks, name: name, dir: dir, layout: l, attempts: 1}
}

// capacity returns the highest rate that was within the limits, or 0.
func (c *curve) capacity() (rate float64) {
	for i := range c.points {
		if p := &c.points[i]; p.isWithinLimits() {
			rate = max(rate, p.rate)
		}
	}
	return rate
}

// peak returns the throughput at saturation.
func (c *curve) peak() (rate float64) {
	for i := range c.points {
		rate = max(rate, c.points[i].completed())
	}
	return rate
}

// nextRate returns the rate to measure next, or 0 if the search is complete.
func (c *curve) nextRate(first float64) float64 {
	n := len(c.points)
	switch {
	case c.seeks == seekNothing:
		return 0
	case n == 0:
		return first
	}
	// The number of openings is random, so one miss proves nothing.
	if c.passed = c.passed || n > 1 && c.isBeyond(&c.points[n-1]) && c.isBeyond(&c.points[n-2]); !c.passed {
		return c.points[n-1].rate * rateStep
	}
	if c.seeks == seekPeak || c.bisected == bisections {
		return 0
	}
	c.bisected++
	return c.capacity() * math.Pow(rateStep, math.Pow(.5, float64(c.bisected)))
}

func (c *curve) isBeyond(p *point) bool {
	if c.seeks == seekPeak {
		return p.fallsShort()
	}
	return !p.isWithinLimits()
}

// measureAt creates as many accounts as rate needs, and measures the load at that rate.
func (c *curve) measureAt(ctx context.Context, rate float64, d time.Duration) (point, error) {
	if err := c.grow(ctx, rate); err != nil {
		return point{}, err
	}
	return c.sampleAt(ctx, c.cohortsFor(rate), rate, d), nil
}

// sampleAt runs the load, and prints the result. The measurement begins once notifications are under way.
func (c *curve) sampleAt(ctx context.Context, cohorts []*workload.Engine, rate float64, d time.Duration) point {
	defer c.throttle(ctx)()
	var load sync.WaitGroup
	load.Go(func() { runCohorts(ctx, cohorts, rate, shortened(warmUp)+d) })
	defer load.Wait()
	ctxwait.Sleep(ctx, shortened(warmUp))
	c.takeSample(0)
	start := time.Now()
	ctxwait.Sleep(ctx, d)
	p := point{rate, c.takeSample(time.Since(start))}
	fmt.Fprintf(os.Stderr, "  %s at %.0f/s: %.0f sends (P95 %.1f ms), %.0f openings (P95 %.0f ms), %.0f pushes; %d failed, of which %d refused %s\n",
		c.name, rate, p.Messages/p.Seconds, p.SendP95, p.Openings/p.Seconds, p.OpeningP95, p.Pushes/p.Seconds, p.Failed, p.Refused, p.Error)
	return p
}
