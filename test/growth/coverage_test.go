package growth

import (
	"database/sql"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"catbird/router"
	"catbird/server"
)

// matches returns the first group of each match in a file of the project.
func matches(t *testing.T, file, pattern string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllSubmatch(must(os.ReadFile("../../"+file)), -1) {
		found = append(found, string(m[1]))
	}
	if len(found) == 0 {
		t.Fatalf("%s has nothing like %s", file, pattern)
	}
	return found
}

func TestStepsCoverEveryRouteAndJob(t *testing.T) {
	names := slices.Concat(
		matches(t, "router/admin/routes.go", `a\.route\(engine, "([^"]+)"`),
		matches(t, "server/background.go", `\bName: "(\w+)"`),
	)
	for _, m := range router.Describe().Methods {
		names = append(names, m.Name)
	}
	for _, name := range names {
		covers := func(s step) bool { return s.name == name || strings.HasPrefix(s.name, name+": ") }
		if !slices.ContainsFunc(steps, covers) && name != "move_subscriptions" { // which uses no database
			t.Errorf("%s has no step", name)
		}
	}
}

// boundedTables do not grow with the number of accounts or messages.
var boundedTables = []string{
	"sqlite_sequence", "catbird_schema_version", "catbird_sessions", "catbird_wants", "catbird_erasures",
	"catbird_file_stores", "catbird_stray_files", "catbird_upload_bytes", "catbird_jobs", "catbird_versions", "catbird_push_key",
	"catbird_private_service", "catbird_rollback", "catbird_rollout",
	"catbird_stamp_key",
}

func TestFillCoversEveryTable(t *testing.T) {
	const others = 7
	db := must(sql.Open("sqlite", filepath.Join(fill(t, size{others: others}), server.EmbeddedFile)))
	defer db.Close()
	var tables string
	check(t, db.QueryRowContext(t.Context(), "SELECT group_concat(name, ' ') FROM sqlite_schema WHERE type = 'table'").Scan(&tables))
	for table := range strings.FieldsSeq(tables) {
		var rows int
		check(t, db.QueryRowContext(t.Context(), "SELECT count(*) FROM "+table).Scan(&rows))
		if rows < others && !slices.Contains(boundedTables, table) {
			t.Errorf("%s has %d rows for %d accounts: fill it in testdata/fill.sql", table, rows, others)
		}
	}
}

func TestManualCoversEveryStepThatReadsEverything(t *testing.T) {
	listed := matches(t, "docs/performance.md", "(?m)(?:^\\| |, )`([^`]+)`")
	for _, s := range steps {
		if s.grows&data != 0 && !slices.Contains(listed, s.name) {
			t.Errorf("docs/performance.md does not give the reason why %q grows with the database", s.name)
		}
	}
}
