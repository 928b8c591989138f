package main

import (
	"math/rand/v2"
	"testing"
)

func TestSummarizeDetectsGrowth(t *testing.T) {
	r := resource{name: "memory", relative: .1, absolute: 20, leak: 5}
	rng := rand.New(rand.NewPCG(1, 2))
	for name, c := range map[string]struct {
		at     func(i int) float64
		stable bool
	}{
		"constant":                {func(int) float64 { return 200 }, true},
		"warms up":                {func(i int) float64 { return 100 + 400*min(float64(i), 20)/20 }, true},
		"alternates":              {func(i int) float64 { return 100 + 50*float64(i%2) }, true},
		"shrinks":                 {func(i int) float64 { return 500 - float64(i) }, true},
		"grows steadily":          {func(i int) float64 { return 100 + 10*float64(i) }, false},
		"grows at the end":        {func(i int) float64 { return 100 + 10*max(0, float64(i)-60) }, false},
		"small growth from small": {func(i int) float64 { return 10 + float64(i)/20 }, true},
		"leaks slowly":            {func(i int) float64 { return 161 + float64(i)*.8 }, false},
		"leaks with noise":        {func(i int) float64 { return 88 + float64(i)*.4 + 8*rng.Float64() }, false},
		"noise":                   {func(int) float64 { return 161 + 40*rng.Float64() }, true},
		"a rising sawtooth":       {func(i int) float64 { return 100 + 3*float64(i%12) + float64(i) }, false},
		"a sawtooth":              {func(i int) float64 { return 100 + 5*float64(i%12) }, true},
		"a step at the start":     {func(i int) float64 { return 100 + 60*min(1, float64(i/30)) + 3*rng.Float64() }, true},
	} {
		all := make([]float64, 90)
		for i := range all {
			all[i] = c.at(i)
		}
		if l := summarize("a", r, all); l.Stable != c.stable {
			t.Errorf("%s: got %+v, want Stable = %t", name, l, c.stable)
		}
	}
	if l := summarize("a", r, []float64{3}); l.First != 3 || l.Middle != 3 || l.Last != 3 || !l.Stable {
		t.Errorf("one sample: got %+v, want a stable usage of 3", l)
	}
}
