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
type deletions struct {
	first, last time.Time
	onlyEdits   bool
}

// repetition has notifications that were sent, and are sent again at a later time.
type repetition struct {
	at    time.Time
	batch []Notification
}

// AddDeletion records that messages of a conversation were deleted, or edited, which also takes a text back. It needs
// [Config.TakeRetractions], and never waits for the database. The record is only in memory, and a [Recovery] cannot
// restore it.
func (n *Notifier) AddDeletion(convoID string, edited bool) {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	d, known := n.deletions[convoID]
	if !known && len(n.deletions) >= maxConvos {
		n.dropped.Inc()
		return
	}
	n.deletions[convoID] = deletions{earliest(d.first, now), now, edited && (!known || d.onlyEdits)}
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
		for ; len(n.repetitions) > 0 && !n.repetitions[0].at.After(now); n.repetitions = n.repetitions[1:] {
			n.retractions = append(n.retractions, n.repetitions[0].batch...)
		}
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
		n.repeat(batch, now)
		n.retractions = slices.Delete(n.retractions, 0, len(batch))
	}
	return nil
}

func (n *Notifier) repeat(sent []Notification, now time.Time) {
	r := repetition{at: now.Add(n.cfg.RepeatDeletions)}
	for _, first := range sent {
		if !first.Repeated && n.cfg.RepeatDeletions > 0 {
			first.Repeated = true
			r.batch = append(r.batch, first)
		}
	}
	if r.batch != nil {
		n.repetitions = append(n.repetitions, r)
	}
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
			n.retractions = append(n.retractions, Notification{DID: did, ConvoID: id, Deletion: true, Edited: d.onlyEdits})
		}
		n.mu.Lock()
		if later := n.deletions[id]; later == d {
			delete(n.deletions, id)
		} else { // there was another deletion in the meantime
			n.deletions[id] = deletions{now, later.last, later.onlyEdits}
		}
		n.mu.Unlock()
	}
	return nil
}
