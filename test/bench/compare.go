package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"
)

// maxClusterRounds limits the rounds of the benchmarks whose rounds are long.
const maxClusterRounds = 3

// side is one side of a comparison. It runs its load for d.
type side func(ctx context.Context, d time.Duration) (sample, error)

// sample is the result of one run of a side.
type sample struct {
	rate, p99 float64 // per second, milliseconds
	p95       float64 // only of JetStream
	errors    int
	firstErr  string
}

// samples are the results of all rounds of a side.
type samples struct {
	rates, p99 []float64
	errors     int
	firstErr   string
}

// String returns the medians, and the lowest and the highest rate.
func (s samples) String() string {
	text := fmt.Sprintf("%.0f/s (%.0f to %.0f)", median(s.rates), slices.Min(s.rates), slices.Max(s.rates))
	if p99 := median(s.p99); p99 > 0 {
		text += fmt.Sprintf(", p99 %.1f ms", p99)
	}
	return text
}

// alternate runs the sides in turn, so that other load on the machine affects all of them. The
// first round is a short warm-up.
func (s *suite) alternate(ctx context.Context, sides ...side) ([]samples, error) {
	all := make([]samples, len(sides))
	for round := range s.Rounds + 1 {
		if round == 0 && brief {
			continue
		}
		for i, run := range sides {
			d := s.For
			if round == 0 {
				d = s.For / 3
			}
			one, err := run(ctx, d)
			if err != nil {
				return nil, err
			}
			total := &all[i]
			total.errors += one.errors
			total.firstErr = cmp.Or(total.firstErr, one.firstErr)
			if round > 0 {
				total.rates, total.p99 = append(total.rates, one.rate), append(total.p99, one.p99)
			}
		}
	}
	return all, nil
}

// compare returns a result with the ratio of the median rates, which must be at least target. It also fails if ours
// has errors, or a side has done nothing. A target of 0 accepts any ratio.
func compare(name string, target float64, ours, baseline samples) result {
	r := result{
		Name: name, Catbird: ours.String(), Baseline: baseline.String(), Ratio: median(ours.rates) / median(baseline.rates),
		Valid:  ours.errors == 0 && median(ours.rates) > 0 && median(baseline.rates) > 0,
		Target: "none", Notes: fmt.Sprintf("errors %d and %d %s%s", ours.errors, baseline.errors, ours.firstErr, baseline.firstErr),
	}
	if target == 0 {
		return r
	}
	return r.require(atLeast(target), r.Ratio)
}
