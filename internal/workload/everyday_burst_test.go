package workload

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestABurstHasTwoMessagesOnAverage(t *testing.T) {
	const messages = 10_000
	var b bursts
	rng, now, sizes := rand.New(rand.NewPCG(1, 1)), time.Unix(0, 0), map[*convo]int{}
	for range messages {
		now = now.Add(100 * time.Millisecond)
		c := b.next(&convo{}, now)
		sizes[c]++
		b.mayContinue(rng, c, now)
	}
	if mean := messages / float64(len(sizes)); mean < 1.9 || mean > 2.1 {
		t.Errorf("a burst has %.2f messages", mean)
	}
}
