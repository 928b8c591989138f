// Package sqlitetest gives tests an embedded database that already has its tables.
//
// With the race detector, the migrations take longer than most tests, so they run once per process,
// and every test receives a copy of the result.
package sqlitetest

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"catbird/persistence/sqlite"
)

const fileName = "catbird.db"

// Dir returns a temporary data directory with a migrated, empty database.
func Dir(t testing.TB) string {
	t.Helper()
	data, err := migratedDatabase()
	if err != nil {
		t.Fatalf("create an embedded database: %v", err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, fileName), data, 0o600); err != nil {
		t.Fatal(err)
	}
	return dir
}

var migratedDatabase = sync.OnceValues(func() ([]byte, error) {
	dir, err := os.MkdirTemp("", "catbird-sqlite-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	s, err := sqlite.Open(context.Background(), sqlite.Config{Dir: dir})
	if err != nil {
		return nil, err
	}
	if err := errors.Join(s.Prepare(context.Background()), s.Close()); err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(dir, fileName))
})
