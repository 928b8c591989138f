package push

import (
	"context"
	"errors"
	"fmt"
	"time"

	"catbird/persistence"
)

// One conversation must not delay the others. A read that takes longer than readPatience, or that the
// database rejects, is given up, and each of its conversations gets a strike. With each strike they are read
// in smaller batches. After the last, a conversation is slow: it is read in the background, one at a time,
// until that is fast again.
const (
	readPatience = time.Second
	// slowMemory is how long a slow conversation without new messages stays known as such.
	slowMemory = time.Hour
)

// batchSizes are the conversations in one query, by their strikes.
var batchSizes = [...]int{readBatch, 10, 1}

const slowStrikes = len(batchSizes)

var errSlow = errors.New("the read was given up")

// slowRead is the result of a read in the background.
type slowRead struct {
	convo string
	due   newestMessages
	found audience
	took  time.Duration
	err   error
}

// readQuickly returns errSlow if the conversations may be the cause of a failure. It cancels the read
// instead of setting a deadline, which the store would take for an outage.
func readQuickly[T any](ctx context.Context, read func(context.Context) (T, error)) (T, error) {
	call, cancel := context.WithCancel(ctx)
	defer cancel()
	defer time.AfterFunc(readPatience, cancel).Stop()
	found, err := read(call)
	if err != nil && ctx.Err() == nil && (call.Err() != nil || !errors.Is(err, persistence.ErrUnavailable)) {
		return found, fmt.Errorf("%w: %w", errSlow, err)
	}
	return found, err
}

// strike records that a read of conversations was given up.
func (n *Notifier) strike(ids ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, id := range ids {
		c := n.convos[id]
		if c == nil {
			c = &convo{lastRead: time.Now()}
			n.convos[id] = c
		}
		if c.strikes++; len(ids) == 1 {
			c.strikes = slowStrikes
		}
	}
}

// isSlow reports whether a conversation is read in the background.
func (n *Notifier) isSlow(id string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.convos[id]
	return c != nil && c.strikes == slowStrikes
}

// startSlowRead reads the slow conversation that has waited longest, unless one is being read.
func (n *Notifier) startSlowRead(ctx context.Context, now time.Time) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.slowReading {
		return
	}
	var r slowRead
	var next *convo
	for id, c := range n.convos {
		if c.strikes == slowStrikes && c.isDue(now) && (next == nil || c.lastRead.Before(next.lastRead)) {
			r.convo, next = id, c
		}
	}
	if next == nil {
		return
	}
	r.due, next.newlyDue, n.slowReading = next.due, time.Time{}, true
	n.running.Go(func() {
		call, cancel := context.WithTimeout(ctx, callTimeout)
		defer cancel()
		r.found, r.err = n.read(call, []string{r.convo}, map[string]newestMessages{r.convo: r.due})
		r.took = time.Since(now)
		n.slowDone <- r
	})
}

// finishSlowRead takes the result of the read in the background, if there is one.
func (n *Notifier) finishSlowRead(now time.Time) {
	var r slowRead
	select {
	case r = <-n.slowDone:
	default:
		return
	}
	if r.err == nil {
		n.enqueue([]string{r.convo}, map[string]newestMessages{r.convo: r.due}, r.found, now)
	} else if !errors.Is(r.err, context.Canceled) {
		n.cfg.Logger.Warn("push notifications of one conversation delayed", "convo", r.convo, "error", r.err)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.slowReading = false
	if c := n.convos[r.convo]; r.err != nil || r.took >= readPatience {
		c.strikes, c.lastRead = slowStrikes, now
	}
}
