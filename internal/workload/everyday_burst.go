package workload

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"
)

// burstGap is the shortest time between two messages of a burst.
const burstGap = 2 * time.Second

// bursts holds the conversations in which another message will follow, oldest first. Each message adds at most one
// conversation, and removes one if one is due. The list is therefore no longer than the number of messages in one
// burstGap.
type bursts struct {
	mu   sync.Mutex
	open []burst
}

type burst struct {
	convo *convo
	due   time.Time
}

// sendInBurst continues a burst if one is due, and otherwise starts one in c. Half of all messages are followed by
// another, so a burst has two messages on average.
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
