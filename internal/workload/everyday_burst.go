package workload

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// burstGap is the time between two messages of a burst, at least.
const burstGap = 2 * time.Second

// bursts holds the conversations in which another message follows, oldest first. Each message adds at most one, and takes
// one that is due, so it holds no more than the messages of one burstGap.
type bursts struct {
	mu   sync.Mutex
	open []burst
}

type burst struct {
	convo *convo
	due   time.Time
}

// sendInBurst continues a burst if one is due, and otherwise starts one in c. Every second message is followed by
// another, so a burst has two on average.
func (e *Engine) sendInBurst(ctx context.Context, rng *rand.Rand, c *convo, o *Operation) {
	e.sendChatMessage(ctx, rng, e.chat.bursts.next(c, time.Now()), o)
	if o.Err == nil {
		e.chat.bursts.mayContinue(rng, e.chat.presence.convos[o.Convo], time.Now())
	}
}

func (b *bursts) next(otherwise *convo, now time.Time) *convo {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.open) == 0 || b.open[0].due.After(now) {
		return otherwise
	}
	c := b.open[0].convo
	b.open = b.open[1:]
	return c
}

func (b *bursts) mayContinue(rng *rand.Rand, c *convo, now time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if rng.IntN(2) == 0 {
		b.open = append(b.open, burst{c, now.Add(burstGap)})
	}
}
