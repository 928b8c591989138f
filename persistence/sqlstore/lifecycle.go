package sqlstore

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"catbird/persistence"
)

// table describes what happens to the rows of a table.
type table struct {
	name string
	// exports are the kinds of records that an account gets. Without any, notExported says why.
	exports     []export
	notExported string
	// erase deletes the rows of @account in one transaction, at most @limit of them unless an account can only have few.
	// Without statements, erasedBy says what else deletes the rows, or why they stay.
	erase    []string
	erasedBy string
	// expiry is nil unless DeleteExpired deletes the rows by one condition.
	expiry *expiry
}

// export is the query for one kind of [persistence.Record]. It has an SQL expression for each field that the kind uses.
type export struct {
	kind persistence.RecordKind
	// from is the FROM and WHERE of the query. The default is the table's rows whose account is @account.
	from                                                                 string
	key, id, convo, did, other, device, text, number, since, until, data string
}

// expiry selects the expired rows of a table.
type expiry struct {
	// key has the columns that identify a row in SQLite.
	key string
	// where may use @life, and @requests and @sessions of the [persistence.Retention]. order is the column of its index.
	where, order string
	life         time.Duration
	// renewable is true if a concurrent write can extend the life of a row.
	renewable bool
	// count returns where to report the number of deleted rows. It may be nil.
	count func(*persistence.CleanupCounts) *int64
}

// Tables returns the names of all tables that have a place in the lists for export, erasure and expiry.
func Tables() (names []string) {
	for _, t := range slices.Concat(accountTables, otherTables) {
		names = append(names, t.name)
	}
	return names
}

// recordQueries has the statement for each kind of record.
var recordQueries = func() map[persistence.RecordKind]string {
	queries := map[persistence.RecordKind]string{}
	for _, t := range accountTables {
		for _, e := range t.exports {
			queries[e.kind] = e.query(t.name)
		}
	}
	return queries
}()

func (e export) query(table string) string {
	columns := []string{`@kind`, e.key + ` AS record_key`}
	for _, text := range []string{e.id, e.convo, e.did, e.other, e.device, e.text} {
		columns = append(columns, `coalesce(`+cmp.Or(text, `NULL`)+`, '')`)
	}
	const noTime = `CAST(NULL AS timestamptz)`
	columns = append(columns, `coalesce(`+cmp.Or(e.number, `NULL`)+`, 0)`, cmp.Or(e.since, noTime), cmp.Or(e.until, noTime), cmp.Or(e.data, `CAST(NULL AS bytea)`))
	return `SELECT * FROM (SELECT ` + strings.Join(columns, `, `) + ` FROM ` + cmp.Or(e.from, table+` WHERE account = @account`) + `) records
		WHERE record_key COLLATE "C" > @after ORDER BY record_key COLLATE "C" LIMIT @limit`
}

// AccountRecords returns a page of an account's records of one kind.
func (s *Store) AccountRecords(ctx context.Context, account string, kind persistence.RecordKind, after string, limit int) ([]persistence.Record, error) {
	return s.all[persistence.Record](ctx, "read an account's records", Read, recordQueries[kind],
		Args{"account": account, "kind": string(kind), "after": after, "limit": limit})
}

// EraseAccountRows deletes a batch of an account's rows in each table, with a transaction for each table.
func (s *Store) EraseAccountRows(ctx context.Context, account string, limit int) (more bool, err error) {
	for _, t := range accountTables {
		if len(t.erase) == 0 {
			continue
		}
		b, changed := newBatch(Args{"account": account, "limit": limit}), make([]int64, len(t.erase))
		for i, sql := range t.erase {
			b.count(&changed[i], sql)
		}
		if err := s.db.Run(ctx, "erase an account in "+t.name, Change, b); err != nil {
			return false, err
		}
		more = more || slices.Max(changed) >= int64(limit)
	}
	return more, nil
}

// Expiry is a statement that deletes one batch of a table's expired rows. Its Changed is never nil.
type Expiry struct {
	Operation string
	Statement
}

// Expiries returns the statements that a store's DeleteExpired must run, each in its own transaction. They write to counts.
func Expiries(r persistence.Retention, batch int, counts *persistence.CleanupCounts) (expiries []Expiry) {
	for _, t := range slices.Concat(accountTables, otherTables) {
		e := t.expiry
		if e == nil {
			continue
		}
		st := Statement{SQL: e.statement(t.name), Args: Args{"life": e.life, "requests": r.Requests, "sessions": r.Sessions, "limit": batch}, Changed: new(int64)}
		if e.count != nil {
			st.Changed = e.count(counts)
		}
		expiries = append(expiries, Expiry{"delete expired rows of " + t.name, st})
	}
	return expiries
}

func (e *expiry) statement(table string) string {
	row, lock := `ctid /* `+e.key+` */`, ``
	if e.renewable {
		lock = ` FOR UPDATE SKIP LOCKED`
	}
	return `DELETE FROM ` + table + ` WHERE (` + row + `) = ANY(ARRAY(SELECT ` + row + ` FROM ` + table + `
		WHERE ` + e.where + ` ORDER BY ` + e.order + ` LIMIT @limit` + lock + `))`
}
