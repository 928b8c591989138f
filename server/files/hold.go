package files

import (
	"context"
	"time"

	"catbird/persistence"
)

// hold is the time to undo a mistake: a restore, or a wrong owner. Nothing that may be another database's is deleted
// before it has passed.
const hold = 7 * 24 * time.Hour

// holdEnd returns the end of a hold, or zero if it is over.
func (g *Guard) holdEnd(start time.Time) time.Time {
	if end := start.Add(hold); g.now().Before(end) {
		return end
	}
	return time.Time{}
}

// Hold postpones the deletion of the expired uploads that another database may still need, and returns the others.
// An upload is held only once, so that frequent restarts do not keep it forever.
func (g *Guard) Hold(ctx context.Context, expired []persistence.ExpiredUpload) (due []persistence.ExpiredUpload, err error) {
	if len(expired) == 0 {
		return nil, nil
	}
	status, err := g.check(ctx, beforeDelete)
	if err != nil {
		return nil, err
	}
	if status.State != Owned {
		return nil, status.refusal()
	}
	var held []string
	for _, u := range expired {
		if u.Held || status.HeldUntil.IsZero() || u.CreatedAt.After(status.HeldUntil.Add(-hold)) {
			due = append(due, u)
		} else {
			held = append(held, u.ID)
		}
	}
	if len(held) == 0 {
		return due, nil
	}
	if err := g.db.HoldUploads(ctx, held, status.HeldUntil.Sub(g.now())); err != nil {
		return nil, err
	}
	g.log.Info("deleted files stay in the bucket, in case it belongs to another database", "files", len(held), "until", status.HeldUntil)
	return due, nil
}
