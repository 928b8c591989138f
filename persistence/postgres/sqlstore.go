package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"

	"catbird/persistence/sqlstore"
)

func (sch schema) newDialect() *sqlstore.Dialect {
	return &sqlstore.Dialect{
		Fragments: sqlstore.Fragments{
			Registered:  `(NOT d.removed)`,
			KeyPackages: sch.keyPackages,
			NotLegacy:   `g.catbird_v IS NOT NULL`,
			OfAccount:   `(m.member_did = @account OR strpos(m.member_did, '#') > 0 AND split_part(m.member_did, '#', 1) = @account)`,
			HasMembership: `((SELECT true FROM members m WHERE m.member_did = @account LIMIT 1)
				OR (SELECT true FROM members m WHERE strpos(m.member_did, '#') > 0 AND split_part(m.member_did, '#', 1) = @account LIMIT 1))`,
			LeftSeq: leftSeq,
			Invited: memberInvited,
			Locked:  memberLocked,
			Seq:     currentSeq,
			Visible: memberVisible("m.member_did"),
		},
		Placeholder: func(i int, value any) string { return fmt.Sprintf("$%d::%s", i+1, typeOf(value)) },
	}
}

// typeOf returns the SQL type of a parameter.
func typeOf(value any) string {
	switch value.(type) {
	case string:
		return "text"
	case []string:
		return "text[]"
	case []byte:
		return "bytea"
	case bool:
		return "boolean"
	case int, int64:
		return "bigint"
	case time.Time, *time.Time:
		return "timestamptz"
	case time.Duration:
		return "interval"
	default:
		panic(fmt.Sprintf("postgres: a parameter has the type %T", value))
	}
}

// sharedSQL implements [sqlstore.DB].
type sharedSQL struct{ s *Store }

func effectOf(mode sqlstore.Mode) effect {
	if mode&sqlstore.Change != 0 {
		return changes
	}
	return reads
}

func (db sharedSQL) Run(ctx context.Context, operation string, mode sqlstore.Mode, batch *sqlstore.Batch) error {
	p := db.s.main
	if mode&sqlstore.Urgent != 0 {
		p = db.s.session
	}
	return db.s.pipeline(ctx, p, operation, effectOf(mode), func(b *pgx.Batch) { db.queue(b, batch.Statements...) })
}

func (db sharedSQL) Transact(ctx context.Context, operation string, mode sqlstore.Mode, first *sqlstore.Batch, decide func() (*sqlstore.Batch, error)) error {
	return db.s.transaction(ctx, operation, func(ctx context.Context, conn *pgx.Conn) error {
		err := send(ctx, conn, func(b *pgx.Batch) {
			b.Queue("BEGIN")
			db.queue(b, first.Statements...)
		})
		if err != nil {
			return &uncommittedError{reads, err}
		}
		second, err := decide()
		if err != nil || second == nil {
			return err
		}
		err = send(ctx, conn, func(b *pgx.Batch) {
			db.queue(b, second.Statements...)
			b.Queue("COMMIT")
		})
		if err != nil && effectOf(mode) == reads {
			return &uncommittedError{reads, err} // the caller can treat it so
		}
		return err
	})
}

func (db sharedSQL) LookUp(ctx context.Context, operation, sql string, args sqlstore.Args, newResult func() sqlstore.Result) (sqlstore.Result, error) {
	results, err := share(ctx, &db.s.reads, operation, func(batch *readBatch, out *[]sqlstore.Result) {
		st := sqlstore.Statement{SQL: sql, Args: args, Result: newResult()}
		*out = []sqlstore.Result{st.Result}
		batch.queue = append(batch.queue, func(b *pgx.Batch) { db.queue(b, st) })
	})
	if err != nil {
		return nil, err
	}
	return results[0], nil
}

// queue adds statements to b. The store must be prepared, as it is for every caller that has a connection.
func (db sharedSQL) queue(b *pgx.Batch, statements ...sqlstore.Statement) {
	dialect := db.s.statements.Load().dialect
	for _, st := range statements {
		sql, args := dialect.Bind(st.SQL, st.Args, nil)
		switch q := b.Queue(sql, args...); {
		case st.Result != nil:
			q.Query(func(rows pgx.Rows) error { return scanInto(st.Result, rows) })
		case st.Changed != nil:
			q.Exec(countInto(st.Changed))
		}
	}
}

// countInto returns a function that stores the number of changed rows.
func countInto(changed *int64) func(pgconn.CommandTag) error {
	return func(tag pgconn.CommandTag) error {
		*changed = tag.RowsAffected()
		return nil
	}
}

func scanInto(result sqlstore.Result, rows pgx.Rows) error {
	columns := result.Start()
	for i, column := range columns {
		switch to := column.(type) {
		case *time.Time:
			columns[i] = (*utcTime)(to)
		case **time.Time:
			columns[i] = optionalTime{to}
		}
	}
	for rows.Next() {
		if err := rows.Scan(columns...); err != nil {
			return err
		}
		result.Add()
	}
	return rows.Err()
}

// optionalTime is a scan destination for a time in UTC. NULL leaves the pointer nil.
type optionalTime struct{ to **time.Time }

// ScanTimestamptz implements pgtype.TimestamptzScanner.
func (t optionalTime) ScanTimestamptz(v pgtype.Timestamptz) error {
	if v.Valid {
		*t.to = new(v.Time.UTC())
	}
	return nil
}
