package decisions

import (
	"context"
	"fmt"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// resolveSyncTimeout limits how long Repeat and Discard update the lock-outs before they return.
const resolveSyncTimeout = 10 * time.Second

// Unconfirmed returns the decisions that only the records of other databases have, oldest first.
func (k *Keeper) Unconfirmed(ctx context.Context) ([]persistence.Decision, error) {
	if _, err := k.Compare(ctx); err != nil { // reads the tenure
		return nil, err
	}
	found := Set{}
	for _, p := range k.places {
		if p.others == nil {
			continue
		}
		if err := p.during(k.currentTenure()).Read(ctx, found); err != nil {
			return nil, fmt.Errorf("read %s: %w", p.Name, err)
		}
	}
	return found.Lost(ctx, k.cfg.Store)
}

// Repeat carries out the unconfirmed decisions. count must be their number, which shows that the operator has seen them.
func (k *Keeper) Repeat(ctx context.Context, count int) error {
	list, err := k.confirmed(ctx, count)
	if err != nil {
		return err
	}
	defer k.Sync(ctx, resolveSyncTimeout)
	for _, d := range list {
		if err := k.cfg.Store.ApplyDecision(ctx, d); err != nil {
			return err
		}
	}
	k.cfg.Logger.Warn("repeated the bans and erasures of another database", "decisions", count)
	return nil
}

// Discard removes the unconfirmed decisions from the records. count must be their number.
func (k *Keeper) Discard(ctx context.Context, count int) error {
	if _, err := k.confirmed(ctx, count); err != nil {
		return err
	}
	defer k.Sync(ctx, resolveSyncTimeout)
	stored, err := List(ctx, k.cfg.Store)
	if err != nil {
		return err
	}
	for _, p := range k.places {
		if p.others == nil {
			continue
		}
		others := p.during(k.currentTenure()).others
		if err := others.discard(ctx, func(record Set) (Set, error) { return record.lost(ctx, k.cfg.Store, stored) }); err != nil {
			return fmt.Errorf("change %s: %w", p.Name, err)
		}
	}
	k.cfg.Logger.Warn("discarded the bans and erasures of another database", "decisions", count)
	return nil
}

func (k *Keeper) confirmed(ctx context.Context, count int) ([]persistence.Decision, error) {
	list, err := k.Unconfirmed(ctx)
	if err == nil && len(list) != count {
		err = conversation.NewError(conversation.InvalidRequest, "%d bans and erasures wait for a confirmation, not %d; nothing was changed", len(list), count)
	}
	return list, err
}
