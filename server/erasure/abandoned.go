package erasure

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"catbird/internal/ctxwait"
	"catbird/persistence"
)

// sweepPause is the time between two transactions of a sweep.
const sweepPause = 20 * time.Millisecond

// SweepInterval returns how often one node should call Sweep: once an hour, or more often if the retention is shorter.
func (e *Eraser) SweepInterval() time.Duration {
	return min(max(cmp.Or(e.cfg.Retention, time.Hour), time.Minute), time.Hour)
}

// Sweep deletes all conversations whose last member left more than the retention ago. One that cannot be
// deleted does not stop it.
func (e *Eraser) Sweep(ctx context.Context) error {
	kept := cmp.Or(e.cfg.Retention, persistence.Forever)
	var failure error
	for after := (persistence.Departure{}); ; {
		ids, next, err := e.cfg.Store.AbandonedConvos(ctx, after, kept, rowBatch)
		if err != nil {
			return err
		}
		for _, id := range ids {
			if err := e.purge(ctx, persistence.Purge{Convo: id, Kept: kept, Limit: rowBatch}); err != nil {
				failure = fmt.Errorf("delete conversation %s: %w", id, err)
			}
		}
		if after = next; after.Convo == "" || !ctxwait.Sleep(ctx, sweepPause) {
			return cmp.Or(failure, ctx.Err())
		}
	}
}

func (e *Eraser) purge(ctx context.Context, p persistence.Purge) (err error) {
	for more := true; more && err == nil && ctxwait.Sleep(ctx, sweepPause); {
		more, err = e.cfg.Store.PurgeConvo(ctx, p)
	}
	e.cfg.Released(ctx, "")
	return err
}
