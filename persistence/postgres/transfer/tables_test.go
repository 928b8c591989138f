package transfer

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"catbird/persistence/sqlite"
	"catbird/test/sqlitetest"
)

// uncopied are the tables of SQLite that the transfer skips, because they hold no content of users.
var uncopied = []string{
	"catbird_schema_version", "sqlite_sequence", "catbird_upload_bytes", "catbird_member_changes", "catbird_departures", "catbird_jobs", "catbird_versions",
}

// covers reports whether t copies a column of SQLite, or omits it on purpose.
func (t table) covers(column string) bool {
	word := regexp.MustCompile(`\b` + column + `\b`)
	return word.MatchString(t.same+" "+t.omitted) ||
		slices.ContainsFunc(t.computed, func(c computedColumn) bool { return c.name == column && word.MatchString(c.expression) })
}

func TestEveryColumnOfSQLiteIsCovered(t *testing.T) {
	source, err := sqlite.OpenExport(t.Context(), sqlitetest.Dir(t))
	check(t, err)
	defer func() { check(t, source.Close()) }()
	rows, err := source.Query(t.Context(), `
		SELECT t.name, group_concat(c.name, ' ') FROM sqlite_schema t, pragma_table_xinfo(t.name) c WHERE t.type = 'table' GROUP BY t.name`)
	check(t, err)
	defer rows.Close()
	found := 0
	for rows.Next() {
		var name, columns string
		check(t, rows.Scan(&name, &columns))
		i := slices.Index(tableNames(), name)
		if i < 0 {
			if !slices.Contains(uncopied, name) {
				t.Errorf("the table %s is not transferred: add it to tables.go", name)
			}
			continue
		}
		found++
		for column := range strings.FieldsSeq(columns) {
			if !tables[i].covers(column) {
				t.Errorf("the column %s.%s is not transferred: add it to tables.go", name, column)
			}
		}
	}
	check(t, rows.Err())
	if found != len(tables) {
		t.Errorf("SQLite has %d of the %d tables in tables.go", found, len(tables))
	}
}
