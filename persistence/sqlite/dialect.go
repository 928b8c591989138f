package sqlite

import (
	"regexp"
	"strconv"

	"catbird/persistence/sqlstore"
)

// translations turn the SQL of package sqlstore, which is PostgreSQL's, into SQLite's. They apply in this order. Keep
// the list short: a statement that needs more belongs in each store.
var translations = []struct {
	from *regexp.Regexp
	to   string
}{
	// Times and durations are microseconds, and the first parameter is the start of the transaction.
	{regexp.MustCompile(`\bnow\(\)`), `?1`},
	// Unlike greatest, max returns NULL if any argument is NULL.
	{regexp.MustCompile(`\bgreatest\(`), `max(`},
	{regexp.MustCompile(`\bstrpos\(`), `instr(`},
	// A list is a JSON array.
	{regexp.MustCompile(`= ANY\((@\w+)\)`), `IN (SELECT value FROM json_each($1))`},
	{regexp.MustCompile(`unnest\((@\w+)\)(?: WITH ORDINALITY)? (\w+) \((\w+)(?:, n)?\)`), `(SELECT value AS $3, key + 1 AS n FROM json_each($1)) $2`},
	// These direct PostgreSQL's planner. SQLite always runs a CROSS JOIN as a lookup for each row on its left.
	{regexp.MustCompile(`= ANY\(ARRAY\(`), `IN (SELECT * FROM (`},
	{regexp.MustCompile(`(?s)LATERAL \(SELECT \* FROM (\w+ \w+) WHERE (.*?) OFFSET 0\) \w+`), `$1 ON $2`},
	// SQLite has one writer, and compares text by its bytes.
	{regexp.MustCompile(` (OFFSET 0|FOR UPDATE( SKIP LOCKED)?|COLLATE "C")`), ``},
}

var dialect = &sqlstore.Dialect{
	Fragments: sqlstore.Fragments{
		Registered: `true`,
		Seq:        `c.catbird_seq`,
		Visible:    `(NOT ` + hiddenFromMember + `)`,
	},
	Translate: func(sql string) string {
		for _, t := range translations {
			sql = t.from.ReplaceAllString(sql, t.to)
		}
		return sql
	},
	Placeholder: func(i int, _ any) string { return "?" + strconv.Itoa(i+2) },
}
