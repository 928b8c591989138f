package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// exportDir is the directory, in the data directory, for the migrated copy of an older database.
const exportDir = "export.tmp"

// Export gives read access to the tables of a database that no node uses. The tables have the
// current schema. Create it with OpenExport.
type Export struct {
	db      *sql.DB
	lock    *os.File
	scratch string
}

// OpenExport locks the data directory and opens its database read-only. It returns [ErrInUse] if
// another process uses the directory. If the database is of an earlier version, OpenExport
// migrates a temporary copy in the same directory, and the export reads that copy.
func OpenExport(ctx context.Context, dir string) (*Export, error) {
	if _, err := os.Stat(filepath.Join(dir, fileName)); err != nil { // before the lock file is created
		return nil, fmt.Errorf("there is no Catbird database: %w", err)
	}
	lock, err := lockDir(dir)
	if err != nil {
		return nil, err
	}
	e := &Export{lock: lock, scratch: filepath.Join(dir, exportDir)}
	if err := e.open(ctx, filepath.Join(dir, fileName)); err != nil {
		return nil, errors.Join(err, e.Close())
	}
	return e, nil
}

func (e *Export) open(ctx context.Context, path string) error {
	if err := os.RemoveAll(e.scratch); err != nil { // of a process that was killed
		return err
	}
	latest, err := latestVersion()
	if err != nil {
		return err
	}
	var version int64
	if e.db, version, err = openReadOnly(ctx, path); err != nil {
		return err
	}
	switch {
	case version > latest:
		return fmt.Errorf("%s has schema version %d, but this program supports only %d: use the release that wrote it", path, version, latest)
	case version < latest:
		return e.switchToMigratedCopy(ctx)
	}
	return nil
}

func (e *Export) switchToMigratedCopy(ctx context.Context) error {
	if err := os.Mkdir(e.scratch, 0o700); err != nil {
		return err
	}
	path := filepath.Join(e.scratch, fileName)
	if err := errors.Join(writeSnapshot(ctx, e.db, path), e.db.Close()); err != nil {
		return err
	}
	s, err := Open(ctx, Config{Dir: e.scratch})
	if err != nil {
		return err
	}
	if err := errors.Join(s.Prepare(ctx), s.Close()); err != nil {
		return err
	}
	e.db, _, err = openReadOnly(ctx, path)
	return err
}

// Query runs a statement that reads. The caller closes the rows.
func (e *Export) Query(ctx context.Context, text string) (*sql.Rows, error) {
	return e.db.QueryContext(ctx, text)
}

// RemovalsSince returns when the database began to record removals.
func (e *Export) RemovalsSince(ctx context.Context) (since time.Time, err error) {
	err = e.db.QueryRowContext(ctx, removalsSinceSQL).Scan((*storedTime)(&since))
	return since, err
}

// Close deletes the temporary copy, if there is one, and unlocks the directory.
func (e *Export) Close() error {
	var err error
	if e.db != nil {
		err = e.db.Close()
	}
	return errors.Join(err, os.RemoveAll(e.scratch), e.lock.Close())
}
