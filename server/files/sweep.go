package files

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
)

// tempAge is when a temporary object counts as abandoned.
const tempAge = 24 * time.Hour

// Sweep is the result of a sweep. Files and Strays do not include the deleted files.
type Sweep struct {
	Files, Strays, Deleted int64
	// Refused is true if there are too many strays to delete them without the operator.
	Refused bool
}

// Sweep looks for strays: files from a PUT that took very long, or from after the backup from which the database was
// restored. It deletes those that a sweep found at least seven days ago, unless there are implausibly many.
//
// If confirmed is not 0, it must be the number of strays. They are then all deleted at once, unless the term began
// less than seven days ago.
func (g *Guard) Sweep(ctx context.Context, confirmed int64) (result Sweep, err error) {
	if err := g.requireOwned(ctx); err != nil {
		return result, err
	}
	v, err := g.read(ctx)
	if err != nil {
		return result, err
	}
	s, err := g.survey(ctx, math.MaxInt64, time.Time{})
	if err != nil {
		return result, err
	}
	if contested, err := g.objectToUploads(ctx, v, s); contested {
		return result, cmp.Or(err, Status{State: Contested}.refusal())
	}
	switch end := g.holdEnd(v.marker.Began); {
	case confirmed == 0:
		result.Deleted, err = g.deleteDue(ctx, v.marker.Term, s)
	case !end.IsZero():
		err = conversation.NewError(conversation.InvalidRequest,
			"this database got the bucket less than seven days ago, and these files may be another one's; they can be deleted from %s", end.UTC().Format(time.RFC3339))
	case confirmed == s.strays:
		result.Deleted, err = g.deleteStrays(ctx, confirmed)
	default:
		err = conversation.NewError(conversation.InvalidRequest, "the store has %d files without a record, not %d; nothing was deleted", s.strays, confirmed)
	}
	if err != nil {
		return result, err
	}
	result.Files, result.Strays = s.files-result.Deleted, s.strays-result.Deleted
	if result.Refused = implausible(result.Files, result.Strays); result.Refused {
		g.log.Error("sweep refused: too many files have no record in the database", "files", result.Files, "strays", result.Strays,
			"cure", "check that this is the right database, then run: catbirdctl files sweep")
	} else if result.Files+result.Deleted > 0 {
		g.log.Info("sweep finished", "files", result.Files, "strays", result.Strays, "deleted", result.Deleted)
	}
	if err := g.db.SaveSweep(ctx, v.marker.Store, v.marker.Term, result.Files, result.Strays); err != nil {
		return result, err
	}
	if err := g.requireOwned(ctx); err != nil { // publishes the result
		return result, err
	}
	return result, g.deleteAbandoned(ctx)
}

func (g *Guard) deleteDue(ctx context.Context, term string, s survey) (deleted int64, err error) {
	if implausible(s.files, s.strays) {
		return 0, nil
	}
	due, err := g.db.HoldStrayFiles(ctx, term, s.ids, hold)
	if err != nil {
		return 0, err
	}
	for _, id := range due {
		if err := g.deleteStray(ctx, persistence.UploadKey(id)); err != nil {
			return deleted, err
		}
		deleted++
	}
	return deleted, nil
}

// deleteStrays deletes at most limit strays.
func (g *Guard) deleteStrays(ctx context.Context, limit int64) (deleted int64, err error) {
	err = g.eachFile(ctx, func(_ string, e blob.Entry, stray bool) (bool, error) {
		if stray {
			if err := g.deleteStray(ctx, e.Key); err != nil {
				return false, err
			}
			deleted++
		}
		return deleted < limit, nil
	})
	return deleted, err
}

// deleteAbandoned deletes the temporary objects that a crash has left.
func (g *Guard) deleteAbandoned(ctx context.Context) error {
	for e, err := range g.store.List(ctx, blob.TempPrefix) {
		if err == nil && time.Since(e.Modified) > tempAge {
			err = g.deleteStray(ctx, e.Key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (g *Guard) deleteStray(ctx context.Context, key string) error {
	if err := g.Delete(ctx, key); err != nil {
		return fmt.Errorf("delete %s: %w", key, err)
	}
	g.log.Info("sweep deleted a file without a record", "key", key)
	return nil
}
