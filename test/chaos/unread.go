package main

import (
	"context"
	"fmt"
	"time"

	"catbird/internal/ctxwait"
	"catbird/test/faults"
)

// unreadRounds is how many times unread counts are checked again, each time after the stored counts
// were updated. Nodes add newer messages to the stored counts in their responses, so errors are
// only visible after an update. If another node wrongly updates the counts as well, it does so at
// least as often as the owner.
const unreadRounds = 2

// outdatedUnreadSQL counts conversations with messages that are not in the stored unread counts.
// Commits alone do not cause an update.
const outdatedUnreadSQL = `
SELECT count(*) FROM conversations c WHERE EXISTS (
	SELECT FROM messages m WHERE m.convo_id = c.id AND m.message_type = 'app' AND m.seq > coalesce(c.catbird_folded_seq, 0))`

// writeUnread sends a message to every conversation and waits until the stored unread counts
// include it.
func (r *run) writeUnread(ctx context.Context) error {
	if err := r.traffic.SendToEach(ctx); err != nil {
		return fmt.Errorf("send a message to each conversation: %w", err)
	}
	return r.awaitUnread(ctx)
}

func (r *run) awaitUnread(ctx context.Context) error {
	conn, err := connect(ctx, r.cluster)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	limit, cancel := context.WithTimeout(ctx, faults.RecoveryTimeout)
	defer cancel()
	for {
		var outdated int
		err := conn.QueryRow(ctx, outdatedUnreadSQL).Scan(&outdated)
		switch {
		case err != nil:
			return fmt.Errorf("query the stored unread counts: %w", err)
		case outdated == 0:
			return nil
		case !ctxwait.Sleep(limit, 100*time.Millisecond):
			return fmt.Errorf("the stored unread counts of %d conversations are not up to date after %v", outdated, faults.RecoveryTimeout)
		}
	}
}
