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
// Old data is evicted only to make room for new data. While space is short, the package evicts at most twice as many
// bytes as members store in that time. If another program fills the disk, that alone therefore evicts nothing.
// Likewise, evictions that free no space do not lead to more evictions.
//
// The oldest go first, and files begin with those of the largest account. Once nothing is evictable, the limits refuse
// new data as usual.
package eviction

import (
	"context"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/sqlite"
	"catbird/server/backups"
)

const (
	// The database keeps databaseRoom bytes free for the messages that arrive before the next MakeRoom. On a small
	// disk, it keeps 1/databaseShare of the disk free instead.
	databaseRoom  = 64 << 20
	databaseShare = 64
	// An eviction frees 1/quotaShare of a quota more than it must, so that the account's usage need not be counted
	// again for every new message.
	quotaShare = 100
	// evictedPerStored is how many old bytes may be evicted for each new byte. A new byte takes space twice: once where
	// it is stored, and once in the next backup.
	evictedPerStored = 2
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
	// Evicted is the result of [NewMetric].
	Evicted *prometheus.CounterVec
}

// The values of the metric's labels.
const (
	kindFiles, kindMessages = "files", "messages"
	causeQuota, causeSpace  = "quota", "space"
)

// NewMetric returns the counter of evicted bytes.
func NewMetric() *prometheus.CounterVec {
	evicted := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "storage_evicted_bytes_total", Help: "Size of the messages and files over 30 days old that were deleted early, at an account's quota or for lack of space.",
	}, []string{"kind", "cause"})
	for _, kind := range []string{kindFiles, kindMessages} {
		evicted.WithLabelValues(kind, causeQuota)
		evicted.WithLabelValues(kind, causeSpace)
	}
	return evicted
}

// budget tracks how many bytes may be evicted for lack of space. left is negative if files were evicted for an upload
// that is not stored yet.
type budget struct{ left, stored int64 }

// update raises the budget for the bytes that members have stored since the last call. stored is their current total.
func (b *budget) update(stored int64) {
	b.left, b.stored = b.left+evictedPerStored*max(stored-b.stored, 0), stored
}

// available returns how many bytes may be evicted, given that short bytes of space are missing. If no space is missing,
// the unused budget is dropped. Otherwise it would build up, and be spent later when another program fills the disk.
func (b *budget) available(short int64) int64 {
	if short <= 0 {
		b.left = min(b.left, 0)
	}
	return b.left
}

// Evictor evicts messages and files. It is safe for concurrent use.
//
// It is also the [persistence.Usage] of its store, with a CountUsage that evicts.
type Evictor struct {
	persistence.Usage
	cfg       Config
	evictedAt atomic.Int64 // in Unix seconds

	lock            chan struct{} // guards the budgets, and keeps two callers from freeing the same shortfall
	files, messages budget
}

// New returns an Evictor.
func New(cfg Config) *Evictor {
	unmeasured := budget{stored: math.MaxInt64}
	return &Evictor{Usage: cfg.Store, cfg: cfg, lock: make(chan struct{}, 1), files: unmeasured, messages: unmeasured}
}

// EvictedAt returns the time of the last eviction for lack of space, or the zero time.
func (e *Evictor) EvictedAt() time.Time {
	if at := e.evictedAt.Load(); at != 0 {
		return time.Unix(at, 0).UTC()
	}
	return time.Time{}
}

// MakeRoom evicts old data to restore the free space that the next uploads, messages and nightly backup need, so that
// no limit is reached or reported. It regains only space that members have used. Call it every few seconds.
func (e *Evictor) MakeRoom(ctx context.Context) error {
	e.record(kindFiles, causeQuota, e.cfg.Store.TakeQuotaEvictions())
	return e.withBudgets(ctx, func() error {
		short, err := e.shortOfMargin(ctx)
		if err == nil && e.files.available(short) > 0 {
			err = e.evictFiles(ctx, e.shortOfMargin, func(short int64) (int64, error) { return e.cfg.Store.EvictFiles(ctx, short, e.files.left) })
		}
		if err != nil {
			return err
		}
		return e.makeRoomInDatabase(ctx)
	})
}

func (e *Evictor) makeRoomInDatabase(ctx context.Context) error {
	for {
		room, err := e.cfg.Store.Room(ctx)
		short := min(databaseRoom, e.cfg.DatabaseDisk/databaseShare) - room
		if err != nil || e.messages.available(short) <= 0 {
			return err
		}
		freed, err := e.evictMessages(ctx, "", min(short, e.messages.left))
		if err != nil || freed == 0 {
			return err
		}
		e.messages.left -= freed
		if err := e.updateBudgets(ctx); err != nil { // otherwise, the freed pages would hide the database's next growth
			return err
		}
	}
}

// MakeRoomFor evicts files if the upload u does not fit. It evicts nothing if u would be refused even after the
// eviction.
func (e *Evictor) MakeRoomFor(ctx context.Context, u persistence.NewUpload) error {
	shortfall := func(ctx context.Context) (int64, error) { return e.shortOf(ctx, u.Size, u.Size) }
	if short, err := shortfall(ctx); err != nil || short <= 0 {
		return err
	}
	return e.withBudgets(ctx, func() error {
		return e.evictFiles(ctx, shortfall, func(short int64) (int64, error) {
			if short > e.files.left+evictedPerStored*u.Size {
				return 0, nil
			}
			return e.cfg.Store.EvictFilesFor(ctx, u, short)
		})
	})
}

// withBudgets calls f with the lock held and the budgets up to date.
func (e *Evictor) withBudgets(ctx context.Context, f func() error) error {
	select {
	case e.lock <- struct{}{}:
		defer func() { <-e.lock }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := e.updateBudgets(ctx); err != nil {
		return err
	}
	return f()
}

func (e *Evictor) updateBudgets(ctx context.Context) error {
	database, uploads, err := e.cfg.Store.StoredBytes(ctx)
	if err == nil {
		e.files.update(database + uploads)
		e.messages.update(database)
	}
	return err
}

// shortOf returns how many bytes of files must be deleted so that onDisk more bytes fit on the disk, and inTotal more
// bytes fit within Config.Total.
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

// shortOfMargin returns how many bytes of files must be deleted to leave room for two uploads of the largest size. That
// room is on top of the free space below which catbirdctl status warns and backups are deleted early.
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

// evictFiles first deletes the files of expired uploads. If space is still short, it calls evict, and deletes the
// evicted files too.
func (e *Evictor) evictFiles(ctx context.Context, shortfall func(context.Context) (int64, error), evict func(short int64) (int64, error)) error {
	if ok, err := e.cfg.DeleteFiles(ctx); !ok {
		return err
	}
	short, err := shortfall(ctx)
	if err != nil || short <= 0 {
		return err
	}
	freed, err := evict(short)
	if err != nil || freed == 0 {
		return err
	}
	e.files.left, e.files.stored = e.files.left-freed, e.files.stored-freed
	e.record(kindFiles, causeSpace, freed)
	_, err = e.cfg.DeleteFiles(ctx)
	return err
}

func (e *Evictor) evictMessages(ctx context.Context, account string, bytes int64) (int64, error) {
	freed, err := e.cfg.Store.EvictMessages(ctx, account, bytes)
	if err != nil {
		return 0, err
	}
	cause := causeQuota
	if account == "" {
		cause = causeSpace
	}
	e.record(kindMessages, cause, freed)
	return freed, nil
}

func (e *Evictor) record(kind, cause string, bytes int64) {
	if bytes == 0 {
		return
	}
	if cause == causeSpace {
		e.evictedAt.Store(time.Now().Unix())
	}
	e.cfg.Evicted.WithLabelValues(kind, cause).Add(float64(bytes))
	e.cfg.Logger.Info("evicted old data to make room", "kind", kind, "cause", cause, "bytes", bytes)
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
