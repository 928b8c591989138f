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
	{regexp.MustCompile(`\b(now|clock_timestamp)\(\)`), `?1`},
	// Unlike greatest, max returns NULL if any argument is NULL.
	{regexp.MustCompile(`\bgreatest\(`), `max(`},
	{regexp.MustCompile(`\bstrpos\(`), `instr(`},
	{regexp.MustCompile(`encode\((\w+), 'hex'\)`), `lower(hex($1))`},
	// The account of a DID. PostgreSQL has indexes on this expression, and SQLite reads a range of the DID's index.
	{regexp.MustCompile(`split_part\((\w+), '#', 1\) = @account`), `($1 = @account OR $1 >= @account || '#' AND $1 < @account || '$$')`},
	{regexp.MustCompile(`split_part\(([\w.]+), '#', 1\)`), accountOf("${1}")},
	// A list is a JSON array.
	{regexp.MustCompile(`= ANY\((@\w+)\)`), `IN (SELECT value FROM json_each($1))`},
	{regexp.MustCompile(`unnest\((@\w+)\)(?: WITH ORDINALITY)? (\w+) \((\w+)(?:, n)?\)`), `(SELECT value AS $3, key + 1 AS n FROM json_each($1)) $2`},
	// These direct PostgreSQL's planner. SQLite always runs a CROSS JOIN as a lookup for each row on its left.
	{regexp.MustCompile(`= ANY\(ARRAY\(`), `IN (SELECT * FROM (`},
	{regexp.MustCompile(`(?s)LATERAL \(SELECT \* FROM (\w+ \w+) WHERE (.*?) OFFSET 0\) \w+`), `$1 ON $2`},
	// A comment has an index for SQLite, or the columns that replace PostgreSQL's address of a row.
	{regexp.MustCompile(`(?:ctid )?/\* (.*?) \*/`), `$1`},
	// SQLite has one writer, and compares text by its bytes.
	{regexp.MustCompile(` (OFFSET 0|FOR UPDATE( SKIP LOCKED)?|COLLATE "C")`), ``},
}

var dialect = &sqlstore.Dialect{
	Fragments: sqlstore.Fragments{
		Registered:    `true`,
		KeyPackages:   `catbird_key_packages`,
		NotLegacy:     `true`,
		OfAccount:     `m.user_did = @account`,
		HasMembership: `EXISTS (SELECT 1 FROM members WHERE user_did = @account)`,
		LeftSeq:       `coalesce(m.catbird_left_seq, 0)`,
		Invited:       `m.catbird_invited`,
		Locked:        `(c.catbird_protected AND coalesce(m.catbird_invited, 0))`,
		Seq:           `c.catbird_seq`,
		Visible:       `(NOT ` + hiddenFromMember + `)`,
	},
	Translate: func(sql string) string {
		for _, t := range translations {
			sql = t.from.ReplaceAllString(sql, t.to)
		}
		return sql
	},
	Placeholder: func(i int, _ any) string { return "?" + strconv.Itoa(i+2) },
}
