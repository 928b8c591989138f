package sqlite_test

import (
	"database/sql"
	"path/filepath"
	"testing"

	"catbird/persistence/sqlite"
	"catbird/test/sqlitetest"
)

// A container may have no temporary directory, or one that is much smaller than the database.
// The test is not parallel, because that directory is a setting of the whole process.
func TestBackupAndRestoreNeedNoTemporaryFiles(t *testing.T) {
	dir := sqlitetest.Dir(t)
	db, err := sql.Open("sqlite", filepath.Join(dir, "catbird.db"))
	expectNoError(t, err)
	defer func() {
		_, err := db.ExecContext(t.Context(), `PRAGMA temp_store_directory = ''`)
		expectNoError(t, err)
		expectNoError(t, db.Close())
	}()
	// /proc/self/fd passes SQLite's check of a directory, but nobody can create a file there.
	_, err = db.ExecContext(t.Context(), `
		CREATE TABLE large AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3000) SELECT format('%0900d', i) AS name FROM n;
		CREATE UNIQUE INDEX large_name ON large (name);
		PRAGMA temp_store_directory = '/proc/self/fd'`)
	expectNoError(t, err)
	if _, err := db.ExecContext(t.Context(), `CREATE INDEX another ON large (name)`); err == nil {
		t.Fatal("SQLite can sort the table, so this test shows nothing")
	}

	file := filepath.Join(t.TempDir(), "a.db")
	expectNoError(t, sqlite.Backup(t.Context(), dir, file))
	expectNoError(t, sqlite.Restore(t.Context(), file, t.TempDir()))
}
