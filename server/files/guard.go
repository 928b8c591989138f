package files

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"log/slog"
	"path"
	"sync"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
)

// Database is the part of a node's database that a Guard uses.
type Database interface {
	persistence.FileStores
	UnknownUploads(ctx context.Context, ids []string) ([]string, error)
}

// Config configures a Guard.
type Config struct {
	Store    blob.Store
	Database Database
	// Embedded is set if the database is in DATA_DIR.
	Embedded *Inodes
	// Service is the DID of the service. It distinguishes deployments whose databases have the same address.
	Service string
	// Excluded reports whether the node's cluster uses another database. The Guard then changes nothing. It may be nil.
	Excluded func() bool
	// OnOwned is called when the state becomes [Owned]. It may be nil, and must not block.
	OnOwned func()
	// Interval is the time between two checks. 0 selects 15 seconds. All nodes of a bucket must use the same one.
	Interval time.Duration
	Logger   *slog.Logger
}

// Inodes identify a directory of files and the embedded database beside it. They stay the same if DATA_DIR is moved, and
// both change if it is copied. If only that of the database changes, a copy shares the original's directory.
type Inodes struct{ Directory, Database uint64 }

// Guard is a [blob.Store] that changes its store only while the store belongs to the database. Otherwise it returns
// [ErrNotOwned]. It is safe for concurrent use.
type Guard struct {
	store    blob.Store
	bucket   *blob.S3 // nil if store is a directory
	db       Database
	inodes   *Inodes // nil unless store is a directory beside the database
	excluded func() bool
	onOwned  func()
	service  string
	interval time.Duration
	log      *slog.Logger
	now      func() time.Time

	// turn is full during a check. Its holder owns history.
	turn    chan struct{}
	history history

	mu     sync.Mutex
	status Status
	marked bool // the latest check has found or written a marker
}

var _ blob.Store = (*Guard)(nil)

// New returns a Guard without using the store or the database.
func New(cfg Config) *Guard {
	g := &Guard{
		store: cfg.Store, db: cfg.Database, excluded: cfg.Excluded, interval: cmp.Or(cfg.Interval, DefaultInterval), log: cfg.Logger,
		now: time.Now, turn: make(chan struct{}, 1), status: Status{State: Checking}, onOwned: cfg.OnOwned,
	}
	if g.bucket, _ = cfg.Store.(*blob.S3); g.bucket != nil {
		g.service = cfg.Service
	} else {
		g.inodes = cfg.Embedded
	}
	return g
}

// Status returns the result of the latest check.
func (g *Guard) Status() Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.status
}

// AllowUpload returns an error unless clients may add objects. It relies on the latest check, unless another node
// may have taken the store for this database since.
func (g *Guard) AllowUpload(ctx context.Context) (err error) {
	g.mu.Lock()
	status, marked := g.status, g.marked
	g.mu.Unlock()
	if status.State == Checking || status.State == Foreign || status.State == Owned && !marked {
		if status, err = g.check(ctx, beforeWrite); err != nil {
			return err
		}
	}
	if status.State != Owned && !status.addsOnly() {
		return status.refusal()
	}
	return nil
}

// SignPut implements [blob.Store].
func (g *Guard) SignPut(ctx context.Context, o blob.Object, ttl time.Duration) (blob.Request, error) {
	if err := g.AllowUpload(ctx); err != nil {
		return blob.Request{}, err
	}
	return g.store.SignPut(ctx, o, ttl)
}

// Put implements [blob.Store]. It checks the marker first. While the store is Resuming or Contested, it replaces only
// objects that have the name [Lineage.Current].
func (g *Guard) Put(ctx context.Context, o blob.Object, body io.Reader) error {
	status, err := g.check(ctx, beforeWrite)
	if err != nil {
		return err
	}
	allowed := status.State == Owned
	if status.addsOnly() {
		lineage, err := g.Lineage(ctx)
		if err != nil {
			return err
		}
		_, err = g.store.Stat(ctx, o.Key)
		allowed = errors.Is(err, blob.ErrNotFound) || path.Base(o.Key) == lineage.Current
	}
	if !allowed {
		return status.refusal()
	}
	return g.store.Put(ctx, o, body)
}

// Delete implements [blob.Store]. It checks the marker first.
func (g *Guard) Delete(ctx context.Context, key string) error {
	if err := g.requireOwned(ctx); err != nil {
		return err
	}
	return g.store.Delete(ctx, key)
}

func (g *Guard) requireOwned(ctx context.Context) error {
	status, err := g.check(ctx, beforeDelete)
	if err == nil && status.State != Owned {
		return status.refusal()
	}
	return err
}

// SignGet implements [blob.Store].
func (g *Guard) SignGet(ctx context.Context, key string, ttl time.Duration) (string, error) {
	return g.store.SignGet(ctx, key, ttl)
}

// Open implements [blob.Store].
func (g *Guard) Open(ctx context.Context, key string) (io.ReadCloser, error) {
	return g.store.Open(ctx, key)
}

// Stat implements [blob.Store].
func (g *Guard) Stat(ctx context.Context, key string) (int64, error) { return g.store.Stat(ctx, key) }

// List implements [blob.Store].
func (g *Guard) List(ctx context.Context, prefix string) iter.Seq2[blob.Entry, error] {
	return g.store.List(ctx, prefix)
}
