package sqlite_test

import (
	"slices"
	"strings"
	"testing"

	"catbird/persistence/sqlstore"
)

func TestEveryTableIsListedForExportErasureAndExpiry(t *testing.T) {
	dir := t.TempDir()
	openStore(t, dir)
	var names string
	err := openRaw(t, dir).QueryRowContext(t.Context(), `SELECT string_agg(name, ' ') FROM sqlite_schema
		WHERE type = 'table' AND name NOT LIKE 'sqlite%' AND name <> 'catbird_schema_version'`).Scan(&names)
	if err != nil {
		t.Fatal(err)
	}
	for table := range strings.FieldsSeq(names) {
		if !slices.Contains(sqlstore.Tables(), table) {
			t.Errorf("%s needs a row in persistence/sqlstore/tables.go", table)
		}
	}
}
