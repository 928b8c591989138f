package main

import (
	"math"
	"math/rand/v2"
	"testing"
)

func TestPreciseRatiosTellFivePercentApart(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	latency := func() float64 { return 4 + rng.ExpFloat64() }
	var p pathSamples
	for !p.isPrecise() {
		for range pathConversations / 2 {
			p.actors, p.direct = append(p.actors, 1.05*latency()), append(p.direct, latency())
		}
	}
	if ratio, _ := p.ratio(); math.Abs(ratio-1.05) > pathPrecision || len(p.actors) < 2000 {
		t.Errorf("got %.3f from %d sends, want 1.05 from thousands", ratio, len(p.actors))
	}
}
