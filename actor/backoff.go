package actor

import (
	"sync"
	"sync/atomic"
	"time"

	"catbird/conversation"
)

const (
	firstBackoff = 100 * time.Millisecond
	// After maxCrashes within crashWindow, a conversation is unavailable until the
	// window has passed.
	maxCrashes        = 5
	crashWindow       = time.Minute
	maxCrashHistories = 10_000 // conversations remembered
)

// crashBackoff delays the restart of actors that have crashed. The delay doubles with each crash of
// the same conversation.
type crashBackoff struct {
	mu      sync.Mutex
	crashes map[string]*crashHistory
	total   atomic.Int64
}

// crashHistory holds the recent crashes of one conversation.
type crashHistory struct {
	windowStart time.Time
	count       int
	retryAt     time.Time
}

// Crashes returns how many actors have crashed.
func (r *Registry) Crashes() int64 { return r.backoff.total.Load() }

// record counts a crash of convo.
func (b *crashBackoff) record(convo string, now time.Time) {
	b.total.Add(1)
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.crashes[convo]
	if c == nil || now.Sub(c.windowStart) > crashWindow {
		b.shrink(now)
		c = &crashHistory{windowStart: now}
		b.crashes[convo] = c
	}
	c.count++
	c.retryAt = now.Add(firstBackoff << (c.count - 1))
	if c.count >= maxCrashes {
		c.retryAt = c.windowStart.Add(crashWindow)
	}
}

// shrink makes room if the map is full. It removes the expired entries, and then arbitrary ones
// until an eighth of the capacity is free.
func (b *crashBackoff) shrink(now time.Time) {
	if len(b.crashes) < maxCrashHistories {
		return
	}
	for convo, c := range b.crashes {
		if now.Sub(c.windowStart) > crashWindow {
			delete(b.crashes, convo)
		}
	}
	for convo := range b.crashes {
		if len(b.crashes) < maxCrashHistories*7/8 {
			return
		}
		delete(b.crashes, convo)
	}
}

// check returns an error while convo must not be started.
func (b *crashBackoff) check(convo string, now time.Time) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	c := b.crashes[convo]
	if c == nil || !now.Before(c.retryAt) {
		return nil
	}
	return conversation.NewError(conversation.Unavailable, "the conversation failed and will be restarted shortly; try again")
}
