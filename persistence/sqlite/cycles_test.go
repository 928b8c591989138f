package sqlite

import (
	"io/fs"
	"testing"

	"github.com/pressly/goose/v3"

	"catbird/persistence/storetest"
)

func TestMigrationRepairsCycles(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := Open(t.Context(), Config{Dir: t.TempDir()})
	check(err)
	defer func() { check(s.Close()) }()
	db, err := openDB(s.path)
	check(err)
	defer db.Close()
	files, err := fs.Sub(migrations, "migrations")
	check(err)
	p, err := goose.NewProvider(goose.DialectSQLite3, db, files, goose.WithTableName(versionTable), goose.WithDisableGlobalRegistry(true))
	check(err)
	_, err = p.UpTo(t.Context(), 16)
	check(err)
	_, err = db.ExecContext(t.Context(), `
		INSERT INTO conversations (id, creator_did, created_at, updated_at, group_id, catbird_last_activity, catbird_replaced_by, catbird_replaces)
		SELECT column1, 'alice', unicode(column1), 1, column1, 1, column2, column3 FROM (VALUES `+storetest.DamagedLinks+`)`)
	check(err)
	check(s.Prepare(t.Context()))
	var got string
	check(db.QueryRowContext(t.Context(),
		`SELECT group_concat(id || ',' || catbird_replaced_by || ',' || catbird_replaces, ' ' ORDER BY id) FROM conversations`).Scan(&got))
	if got != storetest.RepairedLinks {
		t.Errorf("got the links %s, want %s", got, storetest.RepairedLinks)
	}
}
