package actor

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"catbird/internal/ctxwait"
)

const (
	// maxBacklogs bounds the memory of an unreadCounter. The cleaner updates the
	// conversations that do not fit.
	maxBacklogs = 1 << 20
	// uncountedThreshold is the number of uncounted messages that triggers an update before
	// UnreadInterval has passed. Until the update, every reader has to count them.
	uncountedThreshold = 1000
)

// unreadCounter tracks the conversations whose unread counts in the database are behind their
// messages. Entries lost in a crash are found when the conversation is loaded again, or by the
// cleaner.
type unreadCounter struct {
	mu       sync.Mutex
	backlogs map[string]unreadBacklog
}

// unreadBacklog describes the uncounted messages of one conversation.
type unreadBacklog struct {
	messages int
	since    time.Time
}

func (u *unreadCounter) add(convo string, messages int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	c, known := u.backlogs[convo]
	if !known {
		if len(u.backlogs) >= maxBacklogs {
			return
		}
		c.since = time.Now()
	}
	c.messages += messages
	u.backlogs[convo] = c
}

// take removes and returns the conversations that have waited for at least
// minWait, or have many uncounted messages.
func (u *unreadCounter) take(minWait time.Duration) []string {
	u.mu.Lock()
	defer u.mu.Unlock()
	var due []string
	for convo, c := range u.backlogs {
		if c.messages >= uncountedThreshold || time.Since(c.since) >= minWait {
			due = append(due, convo)
			delete(u.backlogs, convo)
		}
	}
	return due
}

func (r *Registry) updateUnreadLoop(ctx context.Context) {
	for ctxwait.Sleep(ctx, ctxwait.UntilTick(min(r.cfg.UnreadInterval, time.Second))) {
		if err := r.updateUnread(ctx, r.cfg.UnreadInterval); err != nil && ctx.Err() == nil {
			r.log.Warn("unread counts not updated, will retry", "error", err)
		}
	}
}

// updateUnread updates the unread counts of conversations that have waited for at
// least minWait. The transactions are small, so that none holds locks for long,
// and the ids are sorted, so that two nodes cannot deadlock.
func (r *Registry) updateUnread(ctx context.Context, minWait time.Duration) error {
	due := r.unread.take(minWait)
	slices.Sort(due)
	for len(due) > 0 {
		chunk := due[:min(unreadBatch, len(due))]
		if err := r.journal.updateUnread(ctx, chunk); err != nil {
			for _, convo := range due {
				r.unread.add(convo, 0)
			}
			return fmt.Errorf("updating unread counts: %w", err)
		}
		r.metrics.unreadUpdates.Add(float64(len(chunk)))
		due = due[len(chunk):]
	}
	return nil
}
