package push

import (
	"context"
	"slices"
	"time"

	"catbird/persistence"
)

// dropSettled checks the notifications that have waited for their account's throttle or for the webhook. In
// that time, the account may have read or muted the conversation. Those that cannot be checked within
// readPatience are sent, because a needless notification is better than a lost one.
func (n *Notifier) dropSettled(ctx context.Context, now time.Time) {
	if n.cfg.Settled == nil {
		return
	}
	var held []persistence.Recipient
	for to, w := range n.waiting {
		if !w.Request && !w.mention && w.readAt.Before(now) && !n.throttled[to.did].After(now) {
			held = append(held, persistence.Recipient{DID: to.did, Convo: to.convo})
		}
	}
	ctx, cancel := context.WithCancel(ctx) // see readQuickly
	defer cancel()
	defer time.AfterFunc(readPatience, cancel).Stop()
	for batch := range slices.Chunk(held, readBatch) {
		settled, err := n.cfg.Settled(ctx, batch)
		if err != nil {
			return
		}
		for _, r := range settled {
			delete(n.waiting, recipient{r.DID, r.Convo})
		}
	}
}
