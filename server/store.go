package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"

	"catbird/persistence"
	"catbird/persistence/postgres"
	"catbird/persistence/sqlite"
	"catbird/server/config"
	"catbird/server/files"
)

// Store is a database that can migrate itself.
type Store interface {
	persistence.Store
	database
}

// database is what a [Server] uses of its Store without events.Store. It lacks the writes that publish events, so
// passing it to a part that makes such a write does not compile.
type database interface {
	files.Database
	// Prepare migrates the database. After an error it may be called again.
	Prepare(ctx context.Context) error
	// HasMessageRecords reports whether the idempotency key of any message has a record.
	HasMessageRecords(ctx context.Context) (bool, error)
}

var (
	_ Store = (*postgres.Store)(nil)
	_ Store = (*sqlite.Store)(nil)
)

// EmbeddedFile is the file of the embedded database in DATA_DIR.
const EmbeddedFile = "catbird.db"

// FilesDir returns the directory of the files in DATA_DIR.
func FilesDir(dataDir string) string { return filepath.Join(dataDir, blobsDir) }

// OpenStore opens the database configured in cfg. Several nodes in this process can share it.
// PostgreSQL does not have to be reachable yet. An embedded database is locked for this process.
// The caller closes the store after stopping the nodes.
func OpenStore(ctx context.Context, cfg *config.Config, log *slog.Logger) (Store, error) {
	if cfg.Embedded() {
		s, err := sqlite.Open(ctx, sqlite.Config{Dir: cfg.Database.DataDir, Logger: log})
		if err != nil {
			return nil, fmt.Errorf("DATA_DIR: %w", err)
		}
		return s, nil
	}
	s, err := postgres.Open(ctx, postgres.Config{
		URL: cfg.Database.URL.Reveal(), MaxConnections: cfg.Database.MaxConnections,
		LegacyServer: bool(cfg.Database.LegacyServer), Logger: log,
	})
	if err != nil {
		return nil, fmt.Errorf("DATABASE_URL: %w", err)
	}
	return s, nil
}

// Migrate migrates the database configured in cfg. It retries while the database is unreachable,
// until ctx is done.
func Migrate(ctx context.Context, cfg *config.Config, log *slog.Logger) (err error) {
	s, err := OpenStore(ctx, cfg, log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, s.Close()) }()
	return migrateWithRetry(ctx, s, log.With("component", "app"))
}

// OpenExisting opens the database configured in cfg without creating or migrating it. The caller
// closes it.
func OpenExisting(ctx context.Context, cfg *config.Config, log *slog.Logger) (persistence.Store, error) {
	if cfg.Embedded() {
		if _, err := os.Stat(filepath.Join(cfg.Database.DataDir, EmbeddedFile)); err != nil {
			return nil, fmt.Errorf("there is no Catbird database in %s: %w", cfg.Database.DataDir, err)
		}
	}
	s, err := OpenStore(ctx, cfg, log)
	if err != nil {
		return nil, err
	}
	if db, ok := s.(*postgres.Store); ok {
		if err := db.PrepareReadOnly(ctx); err != nil {
			return nil, errors.Join(err, s.Close())
		}
	}
	return s, nil
}
