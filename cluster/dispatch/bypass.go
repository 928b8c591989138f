package dispatch

import (
	"sync"
	"sync/atomic"
	"time"
)

const (
	bypassDuration = time.Minute
	// maxBypassed bounds the number of entries. When it is reached, arbitrary entries are removed
	// early, and their release is requested again if necessary.
	maxBypassed = 100_000
)

// bypass holds the conversations that are served directly on the database for a while,
// because two nodes that cannot reach each other both need them.
type bypass struct {
	nonEmpty  atomic.Bool // avoids taking mu in the usual case of no entries
	mu        sync.Mutex
	until     map[string]time.Time
	nextSweep time.Time
}

func (b *bypass) add(convo string) {
	now := time.Now()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.until == nil {
		b.until = map[string]time.Time{}
	}
	b.sweep(now)
	for other := range b.until {
		if len(b.until) < maxBypassed {
			break
		}
		delete(b.until, other)
	}
	b.until[convo] = now.Add(bypassDuration)
	b.nonEmpty.Store(true)
}

func (b *bypass) has(convo string) bool {
	if !b.nonEmpty.Load() {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	b.sweep(now)
	return now.Before(b.until[convo])
}

// sweep removes expired entries, at most ten times per bypassDuration.
func (b *bypass) sweep(now time.Time) {
	if now.Before(b.nextSweep) {
		return
	}
	for convo, until := range b.until {
		if !now.Before(until) {
			delete(b.until, convo)
		}
	}
	b.nonEmpty.Store(len(b.until) > 0)
	b.nextSweep = now.Add(bypassDuration / 10)
}
