package decisions

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
)

// ErrUnread means that the node must not serve yet.
var ErrUnread = errors.New("the database may have been restored, and the record of bans and erasures cannot be read: " +
	"this node serves when it can. If the bucket is gone for good, change or remove S3_BUCKET")

// CheckLoaded returns [ErrUnread] if Sync could not read a place, unless the database cannot have lost a decision:
// it has never had a record, or is still where it last had all of it.
func (k *Keeper) CheckLoaded(ctx context.Context) error {
	if k.every(func(p *place) bool { return p.loaded }) {
		return nil
	}
	saved, current, err := k.locations(ctx)
	if err == nil && saved != 0 && saved != current {
		return ErrUnread
	}
	return err
}

// saveLocation notes that the database has all decisions of all places, if it has. After a failure, the next start
// only needs the places.
func (k *Keeper) saveLocation(ctx context.Context) {
	k.mu.Lock()
	failed := k.failure != nil
	k.mu.Unlock()
	if failed || !k.every(func(p *place) bool { return p.loaded && p.unapplied == 0 }) {
		return
	}
	saved, current, err := k.locations(ctx)
	if err == nil && saved != current {
		err = k.cfg.Store.SaveRecordLocation(ctx, current)
	}
	if err != nil {
		k.cfg.Logger.Debug("cannot note that the database has the whole record", "error", err)
	}
}

func (k *Keeper) every(holds func(*place) bool) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !slices.ContainsFunc(k.places, func(p *place) bool { return !holds(p) })
}

func (k *Keeper) locations(ctx context.Context) (saved, current int64, err error) {
	at, err := k.cfg.Store.Locate(ctx)
	if err != nil {
		return 0, 0, err
	}
	if k.cfg.Embedded {
		at.Instance = ""
	}
	sum := sha256.Sum256([]byte(at.Instance + " " + at.Address))
	saved, err = k.cfg.Store.RecordLocation(ctx)
	return saved, int64(binary.BigEndian.Uint64(sum[:]) >> 1), err
}
