package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"

	"github.com/pressly/goose/v3"
)

// openReadOnly opens an existing Catbird database so that no statement can change it, and returns
// the version of its schema. A node may use the database at the same time.
func openReadOnly(ctx context.Context, path string) (db *sql.DB, version int64, err error) {
	if path, err = filepath.Abs(path); err != nil {
		return nil, 0, err
	}
	if _, err := os.Stat(path); err != nil {
		return nil, 0, fmt.Errorf("there is no Catbird database: %w", err)
	}
	if db, version, err = openVersion(ctx, path, ""); IsFull(err) {
		// There is no space for the index of the write-ahead log. SQLite then keeps it in memory.
		return openVersion(ctx, path, "&readonly_shm=1")
	}
	return db, version, err
}

func openVersion(ctx context.Context, path, options string) (db *sql.DB, version int64, err error) {
	u := url.URL{Scheme: "file", Path: path, RawQuery: "mode=ro&_pragma=busy_timeout(5000)" + options}
	if db, err = sql.Open("sqlite", u.String()); err != nil {
		return nil, 0, err
	}
	if err := db.QueryRowContext(ctx, `SELECT max(version_id) FROM `+versionTable).Scan(&version); err != nil {
		return nil, 0, errors.Join(fmt.Errorf("cannot read %s as a Catbird database: %w", path, err), db.Close())
	}
	return db, version, nil
}

// latestVersion returns the version of the schema that [Store.Prepare] creates.
func latestVersion() (int64, error) {
	names, err := fs.Glob(migrations, "migrations/*.sql")
	if err != nil {
		return 0, err
	}
	return goose.NumericComponent(names[len(names)-1])
}

// writeSnapshot writes one snapshot of db to a new file that only its owner can read.
func writeSnapshot(ctx context.Context, db *sql.DB, path string) (err error) {
	if path, err = filepath.Abs(path); err != nil { // SQLite would read "file:…" as a URI
		return err
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return err
	}
	if _, err := db.ExecContext(ctx, `VACUUM INTO ?1`, path); err != nil {
		return fmt.Errorf("copy the database: %w", errors.Join(context.Cause(ctx), err))
	}
	return nil
}
