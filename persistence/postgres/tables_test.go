package postgres

import (
	"slices"
	"testing"

	"catbird/persistence/sqlstore"
)

func TestEveryTableIsListedForExportErasureAndExpiry(t *testing.T) {
	_, conn := newStore(t)
	tables := value[[]string](t, conn, `SELECT array_agg(tablename::text) FROM pg_tables WHERE schemaname = current_schema() AND tablename <> '`+versionTable+`'`)
	for _, table := range tables {
		if !slices.Contains(sqlstore.Tables(), table) {
			t.Errorf("%s needs a row in persistence/sqlstore/tables.go", table)
		}
	}
	for _, table := range sqlstore.Tables() {
		if !slices.Contains(tables, table) {
			t.Errorf("persistence/sqlstore/tables.go lists %s, which does not exist", table)
		}
	}
}
