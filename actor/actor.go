package actor

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// phase is the state of an actor; see the package comment.
type phase uint8

const (
	serving   phase = iota
	releasing       // rejects new requests with ErrMoving
	gone
)

// actor serves one conversation.
type actor struct {
	convo    string
	snap     atomic.Pointer[snapshot] // nil before the conversation is loaded
	lastUsed atomic.Int64             // Unix nanoseconds

	mu       sync.Mutex
	phase    phase
	running  bool     // a goroutine is processing the mailbox
	loaded   bool     // the conversation was loaded at least once
	mailbox  *mailbox // nil while empty, to keep idle actors small
	released chan struct{}
}

func newActor(convo string, now time.Time) *actor {
	a := &actor{convo: convo}
	a.lastUsed.Store(now.UnixNano())
	return a
}

// enqueue puts m into the mailbox. If start is true, the caller must start a
// goroutine for the actor.
func (a *actor) enqueue(m *message, maxMessages, maxBytes int) (start bool, err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch a.phase {
	case gone:
		return false, errGone
	case releasing:
		return false, ErrMoving
	}
	if a.mailbox == nil {
		a.mailbox = &mailbox{}
	}
	if !a.mailbox.put(m, maxMessages, maxBytes) {
		return false, errMailboxFull
	}
	start = !a.running
	a.running = true
	return start, nil
}

// next takes the next messages from the mailbox. If there are none, the actor
// becomes idle, or gone if it is releasing. Both happen under the lock that
// enqueue takes, so no message can enter an actor that has stopped.
func (a *actor) next(maxRows, maxBytes int) (messages []*message, released bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mailbox != nil && len(a.mailbox.messages) > 0 {
		return a.mailbox.take(maxRows, maxBytes), false
	}
	a.mailbox = nil
	a.running = false
	if a.phase == releasing {
		a.markGone()
		return nil, true
	}
	return nil, false
}

// release stops an idle actor immediately and returns true. For a busy actor, it returns the queued
// messages, which the caller must reject. That actor stops after its current batch; use
// awaitReleased to wait for it.
func (a *actor) release() (done bool, waiting []*message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.phase == gone {
		return false, nil
	}
	if !a.running {
		a.markGone()
		return true, nil
	}
	a.phase = releasing
	if a.released == nil {
		a.released = make(chan struct{})
	}
	return false, a.takeAll()
}

// releaseIfIdle stops the actor if it has nothing to do.
func (a *actor) releaseIfIdle() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.isIdle() {
		return false
	}
	a.markGone()
	return true
}

// stop marks the actor as gone, even if it is busy, and returns the queued messages.
func (a *actor) stop() []*message {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.markGone()
	a.running = false
	return a.takeAll()
}

// markGone also invalidates the state in memory: a reader may still hold this
// actor while the next one changes the conversation.
func (a *actor) markGone() {
	a.phase = gone
	a.invalidate()
}

// invalidate drops the state of the conversation and keeps the claim.
func (a *actor) invalidate() {
	if s := a.snap.Load(); s != nil && !s.invalid {
		a.snap.Store(&snapshot{fence: s.fence, session: s.session, pending: true, invalid: true})
	}
}

func (a *actor) isIdle() bool { return !a.running && a.phase == serving }

func (a *actor) takeAll() []*message {
	if a.mailbox == nil {
		return nil
	}
	waiting := a.mailbox.messages
	a.mailbox = nil
	return waiting
}

// awaitReleased waits until an actor that was busy when release was called has stopped and
// released its claim.
func (a *actor) awaitReleased(ctx context.Context) error {
	a.mu.Lock()
	released := a.released
	a.mu.Unlock()
	if released == nil {
		return nil
	}
	select {
	case <-released:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// signalReleased wakes the callers of awaitReleased.
func (a *actor) signalReleased() {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.released != nil {
		close(a.released)
		a.released = nil
	}
}

// markLoaded records that the conversation was loaded, and reports whether it was the first time.
func (a *actor) markLoaded() (first bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	first, a.loaded = !a.loaded, true
	return first
}

func (a *actor) wasLoaded() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.loaded
}

// idleSince returns when an idle actor was last used, in Unix nanoseconds. ok is
// false for a busy one.
func (a *actor) idleSince() (since int64, ok bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.lastUsed.Load(), a.isIdle()
}

func (a *actor) mailboxLen() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.mailbox == nil {
		return 0
	}
	return len(a.mailbox.messages)
}
