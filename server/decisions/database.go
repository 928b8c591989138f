package decisions

import (
	"context"
	"fmt"

	"catbird/persistence"
)

var errReplaced = fmt.Errorf("%w: the database was replaced while its bans and erasures were read", persistence.ErrUnavailable)

// readDatabase reads the decisions if they or the database have changed. The caller holds comparing.
func (k *Keeper) readDatabase(ctx context.Context) error {
	version, err := k.cfg.Store.DecisionsVersion(ctx)
	if err != nil {
		return err
	}
	at, err := k.locate(ctx)
	if err != nil || version == k.version && at == k.location {
		return err
	}
	stored, err := List(ctx, k.cfg.Store)
	if err != nil {
		return err
	}
	brings, err := k.brings(ctx, at)
	if err != nil {
		return err
	}
	tenure, err := k.readTenure(ctx, at)
	if err != nil {
		return err
	}
	k.version, k.location = version, at
	k.mu.Lock()
	if tenure != k.tenure {
		k.begin(tenure)
	}
	k.stored, k.settled = stored, false
	if brings {
		k.brought.Merge(stored)
	}
	k.own.Merge(stored.Without(k.brought))
	k.revision++
	k.mu.Unlock()
	k.cfg.Changed()
	return nil
}

// locate locates an embedded database only once, because it cannot be replaced under its node.
func (k *Keeper) locate(ctx context.Context) (persistence.Location, error) {
	if k.cfg.Embedded && k.location != (persistence.Location{}) {
		return k.location, nil
	}
	return k.cfg.Store.Locate(ctx)
}

// readTenure fails unless the database is still at a location, so that all that was read before it is from one database.
func (k *Keeper) readTenure(ctx context.Context, at persistence.Location) (string, error) {
	if k.cfg.Tenure == nil {
		return "", nil
	}
	tenure, err := k.cfg.Tenure(ctx)
	if err != nil {
		return "", err
	}
	now, err := k.locate(ctx)
	if err == nil && now != at {
		err = errReplaced
	}
	return tenure, err
}

// begin forgets the decisions of the previous tenure, whose records become those of another database. The caller
// holds the lock.
func (k *Keeper) begin(tenure string) {
	k.tenure, k.own, k.brought = tenure, Set{}, Set{}
	for _, p := range k.places {
		p.loaded, p.saved, p.foreign = false, nil, nil
	}
}

func (k *Keeper) currentTenure() string {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.tenure
}
