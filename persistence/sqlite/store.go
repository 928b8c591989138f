package sqlite

import (
	"context"
	"crypto/rand"
	"database/sql"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"

	"github.com/pressly/goose/v3"

	"catbird/persistence"
	"catbird/persistence/sqlstore"
)

//go:embed migrations/*.sql
var migrations embed.FS

const (
	fileName     = "catbird.db"
	versionTable = "catbird_schema_version"
)

// Config configures a Store. Dir is required.
type Config struct {
	// Dir is the directory of the files catbird.db and catbird.lock. It must be on a local
	// disk, and is created if it does not exist.
	Dir string
	// Logger may be nil.
	Logger *slog.Logger
}

// Store implements [persistence.Store]. Create it with Open.
type Store struct {
	*sqlstore.Store // the side tables

	path string
	log  *slog.Logger
	lock *os.File

	instance string // new each time that the database is opened
	reserve  reserve

	// quotaEvictions is the next result of TakeQuotaEvictions.
	quotaEvictions atomic.Int64

	writeDB, readDB *sql.DB
	writers         *pool // one connection
	readers         *pool
	marks           persistence.MarkBatcher
	shared          sharedWrites
	appending       atomic.Int32 // calls of Append

	cleaning sync.Mutex // held by DeleteExpired
	closing  sync.Once
	closeErr error
}

var _ persistence.Store = (*Store)(nil)

// Open opens the database in cfg.Dir and locks the directory. It returns [ErrInUse] if
// another process uses the directory. [Store.Prepare] creates the tables.
func Open(ctx context.Context, cfg Config) (*Store, error) {
	if cfg.Dir == "" {
		return nil, errors.New("sqlite: the data directory is required")
	}
	dir, err := filepath.Abs(cfg.Dir)
	if err != nil {
		return nil, fmt.Errorf("sqlite: data directory %s: %w", cfg.Dir, err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("sqlite: create data directory: %w", err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return nil, fmt.Errorf("sqlite: %w", err)
	}
	if err := refuseUnfinishedRestore(dir); err != nil {
		return nil, fmt.Errorf("sqlite: %w", errors.Join(err, lock.Close()))
	}
	_ = os.Remove(filepath.Join(dir, transferredName)) // if it stays, backups only warn without need
	log := cfg.Logger
	if log == nil {
		log = slog.New(slog.DiscardHandler)
	}
	s := &Store{path: filepath.Join(dir, fileName), log: log.With("component", "sqlite"), lock: lock, instance: rand.Text()}
	s.Store = sqlstore.New(sharedSQL{s})
	s.marks.Write = s.writeMarks
	s.reserve = reserve(filepath.Join(dir, reserveName))
	if err := s.open(ctx); err != nil {
		return nil, fmt.Errorf("sqlite: open %s: %w", s.path, errors.Join(err, s.closeFiles()))
	}
	return s, nil
}

// open opens the database file and all connections.
func (s *Store) open(ctx context.Context) error {
	// Create the file here, because SQLite would make it world-readable. SQLite gives its auxiliary
	// files the same mode.
	f, err := os.OpenFile(s.path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	if s.writeDB, err = openDB(s.path, "journal_mode(WAL)"); err != nil {
		return err
	}
	var writer *conn
	err = s.reserve.use(func() (err error) { // the first connection creates the index of the log
		writer, err = openConn(ctx, s.writeDB)
		return err
	})
	if err != nil {
		return err
	}
	s.writers = newPool(writer)
	if s.readDB, err = openDB(s.path, "query_only(1)"); err != nil {
		return err
	}
	var readers []*conn
	for range max(4, runtime.GOMAXPROCS(0)) {
		c, err := openConn(ctx, s.readDB)
		if err != nil {
			s.readers = newPool(readers...)
			return err
		}
		readers = append(readers, c)
	}
	s.readers = newPool(readers...)
	return nil
}

// Prepare creates or updates the tables.
func (s *Store) Prepare(ctx context.Context) error {
	if err := s.UseReserve(ctx, func() error { return s.prepare(ctx) }); err != nil {
		return fmt.Errorf("sqlite: prepare %s: %w", s.path, err)
	}
	return nil
}

func (s *Store) prepare(ctx context.Context) (err error) {
	files, err := fs.Sub(migrations, "migrations")
	if err != nil {
		return err
	}
	db, err := openDB(s.path) // goose closes the handle
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	p, err := goose.NewProvider(goose.DialectSQLite3, db, files,
		goose.WithTableName(versionTable), goose.WithDisableGlobalRegistry(true), goose.WithSlog(s.log),
		goose.WithGoMigrations(goose.NewGoMigration(127, &goose.GoFunc{RunTx: keepProposals}, nil)))
	if err != nil {
		return err
	}
	done, err := p.Up(ctx)
	for _, m := range done {
		s.log.Info("database migrated", "version", m.Source.Version, "duration", m.Duration)
	}
	return err
}

// Ping checks that the database file can be read.
func (s *Store) Ping(ctx context.Context) error {
	return s.query(ctx, "ping", func(c *conn) error {
		var version int64
		return c.row("PRAGMA schema_version").scan(&version)
	})
}

// Stats returns the connection statistics of both pools together.
func (s *Store) Stats() persistence.PoolStats {
	r, w := s.readers.stats(), s.writers.stats()
	return persistence.PoolStats{
		Active: r.Active + w.Active, Idle: r.Idle + w.Idle, Max: r.Max + w.Max, Waits: r.Waits + w.Waits,
	}
}

// Close waits for running calls and closes the database. It may be called more than
// once.
func (s *Store) Close() error {
	s.closing.Do(func() {
		if err := s.closeFiles(); err != nil {
			s.closeErr = fmt.Errorf("sqlite: close %s: %w", s.path, err)
		}
	})
	return s.closeErr
}

// closeFiles closes everything that is open. The writer is last, because closing the
// last connection moves the write-ahead log into the database file.
func (s *Store) closeFiles() error {
	var errs []error
	if s.readers != nil {
		errs = append(errs, s.readers.close())
	}
	if s.readDB != nil {
		errs = append(errs, s.readDB.Close())
	}
	if s.writers != nil {
		errs = append(errs, s.writers.close())
	}
	if s.writeDB != nil {
		errs = append(errs, s.writeDB.Close())
	}
	if _, err := os.Stat(string(s.reserve)); err == nil {
		s.reserve.refill(s.reserve.measure(), 0) // with the space of the log, which the next start needs
	}
	return errors.Join(append(errs, s.lock.Close())...)
}
