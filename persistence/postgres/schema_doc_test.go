package postgres

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestSchemaIsDocumented(t *testing.T) {
	page, err := os.ReadFile("../../docs/schema.md")
	if err != nil {
		t.Fatal(err)
	}
	_, conn := newStore(t)
	tables, triggers, _ := strings.Cut(string(page), "## Triggers")
	for name, c := range map[string]struct{ section, row, sql string }{
		"tables and their keys": {
			tables, "(?m)^\\| `(\\w+)` \\|[^|]+\\| `([^`]+)` \\|",
			`SELECT array_agg(c.relname || ' ' || coalesce(substring(pg_get_constraintdef(k.oid) FROM '\((.*)\)'), 'without a key'))
			FROM pg_class c LEFT JOIN pg_constraint k ON k.conrelid = c.oid AND k.contype = 'p'
			WHERE c.relkind IN ('r', 'p') AND c.relnamespace = current_schema()::regnamespace`,
		},
		"triggers": {
			triggers, "(?m)^\\| `(\\w+)` \\| `(\\w+)` \\|",
			`SELECT array_agg(tgname || ' ' || tgrelid::regclass) FROM pg_trigger WHERE NOT tgisinternal`,
		},
	} {
		var documented []string
		for _, match := range regexp.MustCompile(c.row).FindAllStringSubmatch(c.section, -1) {
			documented = append(documented, match[1]+" "+match[2])
		}
		existing := value[[]string](t, conn, c.sql)
		slices.Sort(documented)
		slices.Sort(existing)
		if !slices.Equal(documented, existing) {
			t.Errorf("docs/schema.md lists the %s\n%q, but the database has\n%q", name, documented, existing)
		}
	}
}
