package push

import (
	"context"
	"slices"
	"time"

	"catbird/persistence"
)

// While maxMentions are waiting, further ones do not pass a mute.
const maxMentions = 1 << 14

type mention struct {
	persistence.Mention
	at time.Time
}

// AddMentions records that a stored message names dids. Those who have muted the conversation except for mentions
// are notified of it. No [Recovery] can find that again.
func (n *Notifier) AddMentions(convoID string, seq int64, dids []string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.mentions)+len(dids) > maxMentions {
		n.dropped.Add(float64(len(dids)))
		return
	}
	for _, did := range dids {
		n.mentions = append(n.mentions, mention{persistence.Mention{DID: did, Convo: convoID, Seq: seq}, time.Now()})
	}
}

// takeMentions removes those that can be sent at now. A throttled account's are checked later, when it may have read them.
func (n *Notifier) takeMentions(now time.Time) (due []mention) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mentions = slices.DeleteFunc(n.mentions, func(m mention) bool {
		isDue := now.Sub(m.at) >= readDelay && !n.throttled[m.DID].After(now)
		if isDue {
			due = append(due, m)
		}
		return isDue
	})
	return due
}

// readMentions turns the due mentions into waiting notifications. After a failure, the rest wait for another readDelay.
func (n *Notifier) readMentions(ctx context.Context, now time.Time) (err error) {
	due := n.takeMentions(now)
	if len(due) == 0 || n.cfg.Mentioned == nil || n.cfg.Wanted != nil && !n.cfg.Wanted() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	for batch := range slices.Chunk(due, readBatch) {
		if err == nil {
			err = n.enqueueMentions(ctx, batch, now)
		}
		if err != nil {
			for _, m := range batch {
				n.AddMentions(m.Convo, m.Seq, []string{m.DID})
			}
		}
	}
	return err
}

func (n *Notifier) enqueueMentions(ctx context.Context, batch []mention, now time.Time) error {
	asked := make([]persistence.Mention, len(batch))
	for i, m := range batch {
		asked[i] = m.Mention
	}
	found, err := n.cfg.Mentioned(ctx, asked)
	for _, m := range found {
		if len(n.waiting) >= maxWaiting {
			n.dropped.Inc()
		} else if to := (recipient{m.DID, m.Convo}); !n.waiting[to].mention || n.waiting[to].Seq < m.Seq {
			next := Notification{DID: m.DID, ConvoID: m.Convo, Seq: m.Seq, Unread: m.Unread}
			n.waiting[to] = waitingNotification{Notification: next, since: batch[0].at, readAt: now, mention: true}
		}
	}
	return err
}
