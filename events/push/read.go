package push

import (
	"context"
	"time"

	"catbird/persistence"
)

// audience are the members to notify of what is due in some conversations.
type audience struct {
	counts   []persistence.UnreadCount
	invitees []persistence.Invitee
}

// read finds the audience of the due messages and invitations in the conversations ids.
func (n *Notifier) read(ctx context.Context, ids []string, due map[string]newestMessages) (a audience, err error) {
	if n.cfg.Wanted != nil && !n.cfg.Wanted() {
		return a, nil
	}
	var convos []string
	var seqs []int64
	windows := make([]persistence.Window, len(ids))
	for i, id := range ids {
		d := due[id]
		windows[i] = persistence.Window{Convo: id, Since: d.since, Until: d.until}
		if d.seq > 0 {
			convos, seqs = append(convos, id), append(seqs, d.seq)
		}
	}
	// Invitees come first, so that one who accepts between the two reads is not missed by both.
	if n.cfg.Invitations != nil {
		a.invitees, err = n.cfg.Invitations.Invitees(ctx, windows)
	}
	if err == nil && len(convos) > 0 {
		a.counts, err = n.cfg.Store.Unread(ctx, convos, seqs)
	}
	return a, err
}

// Invitations finds those who have not accepted a conversation; see [persistence.Alerts].
type Invitations interface {
	Invitees(ctx context.Context, windows []persistence.Window) ([]persistence.Invitee, error)
	RecentInvitations(ctx context.Context, since time.Time, limit int) ([]persistence.Window, error)
}
