package push

import (
	"context"
	"crypto/rand"
	"slices"
	"time"
)

const (
	// deletionPause is how long a conversation must have had no deletion before its members are notified. A user who
	// deletes many messages therefore causes one push.
	deletionPause = 5 * time.Second
	// maxDeletionDelay limits how long further deletions can postpone that push.
	maxDeletionDelay = time.Minute
)

// deletions has the times of the first and the last deletion that a node has made in one conversation.
type deletions struct{ first, last time.Time }

// AddDeletion records that messages of a conversation were deleted. It needs [Config.TakeRetractions], and never waits
// for the database. The record is only in memory, and a [Recovery] cannot restore it.
func (n *Notifier) AddDeletion(convoID string) {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	d, known := n.deletions[convoID]
	if !known && len(n.deletions) >= maxConvos {
		n.dropped.Inc()
		return
	}
	n.deletions[convoID] = deletions{earliest(d.first, now), now}
}

// dueDeletions returns the conversations whose deletions must now be reported. It returns at most readBatch, so that
// notifications of new messages are delayed only briefly.
func (n *Notifier) dueDeletions(now time.Time) map[string]deletions {
	n.mu.Lock()
	defer n.mu.Unlock()
	due := map[string]deletions{}
	for id, d := range n.deletions {
		if len(due) < readBatch && (now.Sub(d.last) >= deletionPause || now.Sub(d.first) >= maxDeletionDelay) {
			due[id] = d
		}
	}
	return due
}

// reportDeletions notifies the members whose notification may show a deleted message. These notifications make no
// sound, so the limit for each account does not apply to them.
func (n *Notifier) reportDeletions(ctx context.Context, now time.Time) error {
	if len(n.retractions) == 0 {
		if err := n.takeRetractions(ctx, now); err != nil {
			return err
		}
	}
	for len(n.retractions) > 0 {
		batch := n.retractions[:min(len(n.retractions), sendBatch)]
		if err := n.cfg.Send(ctx, rand.Text(), batch); err != nil {
			n.failed.Add(float64(len(batch)))
			return err
		}
		n.sent.Add(float64(len(batch)))
		n.retractions = slices.Delete(n.retractions, 0, len(batch))
	}
	return nil
}

func (n *Notifier) takeRetractions(ctx context.Context, now time.Time) error {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for id, d := range n.dueDeletions(now) {
		// If another node has made a later deletion, that node notifies the members.
		age := time.Since(d.last)
		if now.Sub(d.first) >= maxDeletionDelay {
			age = 0
		}
		dids, err := n.cfg.TakeRetractions(ctx, id, age)
		if err != nil {
			return err
		}
		for _, did := range dids {
			n.retractions = append(n.retractions, Notification{DID: did, ConvoID: id, Deletion: true})
		}
		n.mu.Lock()
		if n.deletions[id] == d {
			delete(n.deletions, id)
		} else { // there was another deletion in the meantime
			n.deletions[id] = deletions{now, n.deletions[id].last}
		}
		n.mu.Unlock()
	}
	return nil
}
