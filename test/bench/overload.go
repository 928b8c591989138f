package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"
)

const (
	overloadFactor = 5
	// recoveryWindow is how long a light load looks for refusals after an overload.
	recoveryWindow = 10 * time.Second
)

// overload sends one node five times as many messages as it can handle. It uses the same accounts as at the node's peak
// rate. The node is throttled, because the clients need about as much CPU time as it does, so that they could not outrun it
// on the same machine.
func (s *suite) overload(ctx context.Context) ([]result, error) {
	c := newCurve("one node", s.dir, layout{nodes: 1, cpuShare: .25}, seekPeak)
	return s.withCurves(ctx, []*curve{c}, func() ([]result, error) {
		peak := c.peak()
		if peak == 0 {
			return nil, errors.New("no load has completed")
		}
		cohorts := c.cohortsFor(peak)
		p := c.sampleAt(ctx, cohorts, overloadFactor*peak, s.window(everydayWindow))
		memory, err := c.sumMetric("process_resident_memory_bytes")
		c.pushes.muted.Store(true) // otherwise, the phones' answers to pushes would prolong the overload
		defer c.throttle(ctx)()
		runCohorts(ctx, cohorts, peak/4, shortened(recoveryWindow))
		after := c.takeSample(0)

		sends := result{
			Name: "sends at five times saturation / at the peak", Catbird: fmt.Sprintf("%.0f/s", perSecond(p.chatSample)), Baseline: fmt.Sprintf("%.0f/s", peak),
			Ratio: perSecond(p.chatSample) / peak, Valid: true,
			Notes: fmt.Sprintf("%.0f/s offered; P95 %.0f ms; %.0f openings/s", p.sends.made/p.Seconds, p.SendP95, p.Openings/p.Seconds),
		}
		removals := result{
			Name: "refused share of removals, beside that of sends", Catbird: fmt.Sprintf("%.3f", p.removals.refusedShare()),
			Baseline: fmt.Sprintf("%.3f", p.sends.refusedShare()), Valid: brief || p.removals.made > 0, Notes: fmt.Sprintf("%.0f removals", p.removals.made),
		}
		refusals := result{
			Name: "P99 of a refusal, in ms", Catbird: fmt.Sprint(math.Round(p.RefusalP99)), Valid: p.Failed == p.Refused,
			Notes: fmt.Sprintf("%d refused, %d other errors %s; %.0f MiB", p.Refused, p.Failed-p.Refused, p.Error, memory/(1<<20)),
		}
		lag := max(0, after.lastRefusal.Sub(p.ended).Seconds())
		recovery := result{Name: "last refusal after the load, in s", Catbird: fmt.Sprintf("%.1f", lag), Valid: after.Operations > 0}
		return []result{
			sends.require(atLeast(.7), sends.Ratio), removals.require(atMost(p.sends.refusedShare()), p.removals.refusedShare()),
			refusals.require(atMost(1000), p.RefusalP99), recovery.require(atMost(2), lag),
		}, err
	})
}
