package files

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
)

const (
	lookupBatch = 500
	// Strays are plausible if there are at most maxStrays, and at most one in strayShare files is one.
	maxStrays  = 1000
	strayShare = 10
)

func implausible(files, strays int64) bool { return strays > maxStrays || strays*strayShare > files }

// survey is a comparison of the files in a store with the database. A stray is a file that has no record.
type survey struct {
	files, strays             int64
	ids                       []string // of the first maxStrays strays
	newestListed, newestStray time.Time
}

// survey compares about limit files. It leaves out the strays that were added from ignoreFrom on, unless that is zero.
func (g *Guard) survey(ctx context.Context, limit int64, ignoreFrom time.Time) (s survey, err error) {
	err = g.eachFile(ctx, func(id string, e blob.Entry, stray bool) (bool, error) {
		if stray && !ignoreFrom.IsZero() && !e.Modified.Before(ignoreFrom) {
			return true, nil
		}
		// A file that was deleted after the listing has no record either.
		if stray && len(s.ids) < maxStrays && (s.strays < lookupBatch/strayShare || !implausible(s.files, s.strays)) {
			if _, err := g.store.Stat(ctx, e.Key); errors.Is(err, blob.ErrNotFound) {
				return true, nil
			} else if err != nil {
				return false, inStore(err)
			}
		}
		s.add(id, e.Modified, stray)
		return s.files < limit, nil
	})
	return s, err
}

func (s *survey) add(id string, modified time.Time, stray bool) {
	s.files++
	newest := &s.newestListed
	if stray {
		s.strays++
		newest = &s.newestStray
		if len(s.ids) < maxStrays {
			s.ids = append(s.ids, id)
		}
	}
	if modified.After(*newest) {
		*newest = modified
	}
}

// eachFile calls visit for the uploads in the store, until it returns false or an error. An upload has its record
// before its bytes, so a file that is new is not mistaken for a stray.
func (g *Guard) eachFile(ctx context.Context, visit func(id string, e blob.Entry, stray bool) (more bool, err error)) error {
	var ids []string
	var entries []blob.Entry
	flush := func() (more bool, err error) {
		if len(ids) == 0 {
			return true, nil
		}
		unknown, err := g.db.UnknownUploads(ctx, ids)
		more = err == nil
		for i := 0; more && err == nil && i < len(ids); i++ {
			more, err = visit(ids[i], entries[i], slices.Contains(unknown, ids[i]))
		}
		ids, entries = nil, nil
		return more, err
	}
	for e, err := range g.store.List(ctx, persistence.UploadPrefix) {
		if err != nil {
			return inStore(fmt.Errorf("list files: %w", err))
		}
		if id, ok := persistence.UploadOfKey(e.Key); ok {
			ids, entries = append(ids, id), append(entries, e)
		}
		if len(ids) == lookupBatch {
			if more, err := flush(); !more || err != nil {
				return err
			}
		}
	}
	_, err := flush()
	return err
}
