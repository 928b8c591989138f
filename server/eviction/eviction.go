// Package eviction deletes old messages and files of the embedded database before space runs out.
//
// The store decides what is evictable: messages and files that are over 30 days old and were stored under the default
// retention of a year. Commits, backups and reported files never are. This package decides when and how much:
//
//   - Files go when their disk lacks room for the next uploads or the next nightly backup, and at the limit for the
//     files of all accounts.
//   - Messages go when the database has almost no room left.
//   - An account's messages go when they reach its quota. The store itself applies the quota of files.
//
// The oldest go first. Once nothing is evictable, the limits refuse new data as usual.
package eviction

import (
	"context"
	"log/slog"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/sqlite"
	"catbird/server/backups"
)

const (
	// The database keeps room for the messages until the next MakeRoom: this much, or 1/databaseShare of a small disk.
	databaseRoom  = 64 << 20
	databaseShare = 64
	// An eviction frees 1/quotaShare of a quota more than it must, so that not every message causes a count.
	quotaShare = 100
)

// Config configures an Evictor.
type Config struct {
	Store *sqlite.Store
	// DatabaseDisk is the size of the database's disk.
	DatabaseDisk int64
	// Dir is nil if the files are in a bucket.
	Dir *blob.Dir
	// DeleteFiles deletes the bytes of all expired uploads. It returns false if deletions must wait.
	DeleteFiles func(context.Context) (bool, error)
	// MaxFile is the size of the largest file. Total limits the files of all accounts, unless it is 0.
	MaxFile, Total int64
	// MessageQuota limits the bytes of one account's messages.
	MessageQuota int64
	// Backups is true if the machine makes nightly backups.
	Backups bool
	Logger  *slog.Logger
}

// Evictor evicts messages and files. It is safe for concurrent use.
//
// It is also the [persistence.Usage] of its store, with a CountUsage that evicts.
type Evictor struct {
	persistence.Usage
	cfg   Config
	files chan struct{} // held while files are evicted, so that two callers do not both free the same shortfall
}

// New returns an Evictor.
func New(cfg Config) *Evictor {
	return &Evictor{Usage: cfg.Store, cfg: cfg, files: make(chan struct{}, 1)}
}

// MakeRoom evicts what the next uploads, messages and nightly backup need, so that no limit is reached or reported.
// Call it every few seconds.
func (e *Evictor) MakeRoom(ctx context.Context) error {
	if err := e.evictFiles(ctx, e.shortOfMargin); err != nil {
		return err
	}
	for {
		room, err := e.cfg.Store.Room(ctx)
		short := min(databaseRoom, e.cfg.DatabaseDisk/databaseShare) - room
		if err != nil || short <= 0 {
			return err
		}
		if freed, err := e.evictMessages(ctx, "", short); err != nil || freed == 0 {
			return err
		}
	}
}

// MakeRoomFor evicts files if an upload of this size would not fit.
func (e *Evictor) MakeRoomFor(ctx context.Context, size int64) error {
	return e.evictFiles(ctx, func(ctx context.Context) (int64, error) { return e.shortOf(ctx, size, size) })
}

// shortOf returns how many bytes of files must go to leave this much room on the disk and below the total.
func (e *Evictor) shortOf(ctx context.Context, onDisk, inTotal int64) (short int64, err error) {
	if e.cfg.Dir != nil {
		space, reserve := e.cfg.Dir.Space()
		short = reserve + onDisk - space.Free
	}
	if e.cfg.Total == 0 || inTotal > e.cfg.Total {
		return short, nil
	}
	stored, err := e.cfg.Store.UploadBytes(ctx)
	return max(short, stored+inTotal-e.cfg.Total), err
}

// shortOfMargin returns how many bytes of files must go to leave room for two of the largest, and to keep the disk
// above the level at which the status warns and backups are deleted early.
func (e *Evictor) shortOfMargin(ctx context.Context) (_ int64, err error) {
	var onDisk, backup int64
	if e.cfg.Dir != nil {
		space, reserve := e.cfg.Dir.Space()
		if e.cfg.Backups {
			if backup, err = e.cfg.Store.DailyBackupBytes(ctx); err != nil {
				return 0, err
			}
		}
		onDisk = max(backups.Reserve(space.Size)+backup-reserve, 0) + min(2*e.cfg.MaxFile, space.Size/4+1)
	}
	return e.shortOf(ctx, onDisk, min(2*e.cfg.MaxFile, e.cfg.Total/4+1))
}

// evictFiles evicts files until shortfall returns none.
func (e *Evictor) evictFiles(ctx context.Context, shortfall func(context.Context) (int64, error)) error {
	if short, err := shortfall(ctx); err != nil || short <= 0 {
		return err
	}
	select {
	case e.files <- struct{}{}:
		defer func() { <-e.files }()
	case <-ctx.Done():
		return ctx.Err()
	}
	// Files that are deleted anyway may be enough.
	if ok, err := e.cfg.DeleteFiles(ctx); !ok {
		return err
	}
	// The disk is measured only once, because it may show freed space late, or never if it has snapshots.
	short, err := shortfall(ctx)
	for err == nil && short > 0 {
		var freed int64
		if freed, err = e.cfg.Store.EvictFiles(ctx, short); err != nil || freed == 0 {
			break
		}
		e.cfg.Logger.Info("evicted old files to make room", "bytes", freed)
		short -= freed
		_, err = e.cfg.DeleteFiles(ctx)
	}
	return err
}

func (e *Evictor) evictMessages(ctx context.Context, account string, bytes int64) (int64, error) {
	freed, err := e.cfg.Store.EvictMessages(ctx, account, bytes)
	if err == nil && freed > 0 {
		e.cfg.Logger.Info("evicted old messages to make room", "bytes", freed, "quota", account != "")
	}
	return freed, err
}

// CountUsage counts an account's stored bytes. If they have reached the quota, it evicts messages and counts again.
func (e *Evictor) CountUsage(ctx context.Context, account string) (int64, error) {
	quota := e.cfg.MessageQuota
	counted, err := e.Usage.CountUsage(ctx, account)
	if err != nil || counted < quota {
		return counted, err
	}
	left := counted
	for target := quota - quota/quotaShare - 1; left > target; {
		freed, err := e.evictMessages(ctx, account, left-target)
		if err != nil {
			return 0, err
		}
		if freed == 0 {
			break
		}
		left -= freed
	}
	if left == counted {
		return counted, nil
	}
	return e.Usage.CountUsage(ctx, account)
}
