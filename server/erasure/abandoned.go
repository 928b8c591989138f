package erasure

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"catbird/persistence"
)

// One node looks for abandoned conversations about once an hour, more often if the retention is shorter.
// It pauses between its transactions.
const (
	sweepInterval = time.Hour
	sweepPause    = 20 * time.Millisecond
)

// RunSweeps deletes conversations that everybody has left, until ctx is done.
func (e *Eraser) RunSweeps(ctx context.Context) {
	interval := min(max(cmp.Or(e.cfg.Retention, sweepInterval), pollInterval), sweepInterval)
	for pause(ctx, interval/2+rand.N(interval/2)) {
		taken, err := e.cfg.Store.TakeTurn(ctx, "abandoned conversations", interval/2)
		if taken {
			err = e.Sweep(ctx)
		}
		e.report(ctx, "abandoned conversations", err)
	}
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
		if after = next; after.Convo == "" || !pause(ctx, sweepPause) {
			return cmp.Or(failure, ctx.Err())
		}
	}
}

func (e *Eraser) purge(ctx context.Context, p persistence.Purge) (err error) {
	for more := true; more && err == nil && pause(ctx, sweepPause); {
		more, err = e.cfg.Store.PurgeConvo(ctx, p)
	}
	e.cfg.Released(ctx, "")
	return err
}

// pause waits for d. It returns false if ctx is done first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
