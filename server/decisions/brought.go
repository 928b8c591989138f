package decisions

import (
	"context"
	"maps"
	"path/filepath"
	"strings"

	"catbird/persistence"
)

// broughtName is the record of the decisions that a database had when a node first saw it, and that no own record has.
// That database may be a copy that was restored by mistake, so this record counts as one of another database.
const broughtName = "brought"

// brings reports whether the decisions of a database at this location count as brought. One that has never had a
// record is being upgraded, and brings none. The caller holds comparing.
func (k *Keeper) brings(ctx context.Context, at persistence.Location) (bool, error) {
	if at == k.location {
		return false, nil
	}
	saved, err := k.cfg.Store.RecordLocation(ctx)
	return saved != 0, err
}

// saveBrought adds the decisions that only the database has to the record beside an own place.
func (k *Keeper) saveBrought(ctx context.Context, p *place) error {
	k.mu.Lock()
	brought, beside := k.brought.Without(k.own), p.during(k.tenure).beside
	maps.DeleteFunc(brought, func(_ persistence.DecisionKey, d persistence.Decision) bool { return k.stored.lacks(d) })
	k.mu.Unlock()
	if beside == nil || len(brought) == 0 {
		return nil
	}
	return beside(ctx, brought)
}

// addTo returns a function that adds decisions to one record on a shelf.
func addTo(s shelf, name string) func(context.Context, Set) error {
	return func(ctx context.Context, more Set) error {
		records, err := s.read(ctx)
		if err != nil || len(more.Without(records[name])) == 0 {
			return err
		}
		all := maps.Clone(more)
		all.Merge(records[name])
		text, err := all.Encode()
		if err != nil {
			return err
		}
		return s.write(ctx, name, text)
	}
}

// AddUnconfirmed adds decisions beside the record at a path of [FileOf]. A node repeats them only if it is told to.
func AddUnconfirmed(ctx context.Context, path string, more Set) error {
	name := filepath.Base(path)
	return addTo(dirShelf{filepath.Dir(path), name}, strings.TrimSuffix(name, extension)+"-"+broughtName+extension)(ctx, more)
}
