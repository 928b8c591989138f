package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"time"

	"catbird/persistence/sqlstore"
)

// sharedSQL implements [sqlstore.DB].
type sharedSQL struct{ s *Store }

func (db sharedSQL) Run(ctx context.Context, operation string, mode sqlstore.Mode, b *sqlstore.Batch) error {
	run := func(c *conn) error { return c.runBatch(b, time.Now()) }
	switch {
	case mode&^sqlstore.Urgent != sqlstore.Read:
		return db.s.transact(ctx, operation, mode&sqlstore.Urgent != 0, run)
	case len(b.Statements) > 1:
		return db.s.snapshot(ctx, operation, run)
	default:
		return db.s.query(ctx, operation, run)
	}
}

// errNothingToStore rolls a transaction back.
var errNothingToStore = errors.New("nothing to store")

func (db sharedSQL) Transact(ctx context.Context, operation string, _ sqlstore.Mode, first *sqlstore.Batch, decide func() (*sqlstore.Batch, error)) error {
	err := db.s.write(ctx, operation, func(c *conn) error {
		now := time.Now()
		if err := c.runBatch(first, now); err != nil {
			return err
		}
		second, err := decide()
		switch {
		case err != nil:
			return err
		case second == nil:
			return errNothingToStore
		}
		return c.runBatch(second, now)
	})
	if errors.Is(err, errNothingToStore) {
		return nil
	}
	return err
}

func (db sharedSQL) LookUp(ctx context.Context, operation, text string, args sqlstore.Args, newResult func() sqlstore.Result) (sqlstore.Result, error) {
	st := sqlstore.Statement{SQL: text, Args: args, Result: newResult()}
	return st.Result, db.s.query(ctx, operation, func(c *conn) error { return c.runStatement(st, time.Now()) })
}

func (c *conn) runBatch(b *sqlstore.Batch, now time.Time) error {
	if b.Room != nil {
		if err := c.takeRoom(*b.Room); err != nil {
			return err
		}
	}
	for _, st := range b.Statements {
		if st.OnlyLocks {
			continue
		}
		if err := c.runStatement(st, now); err != nil {
			return err
		}
	}
	return nil
}

func (c *conn) runStatement(st sqlstore.Statement, now time.Time) error {
	text, args := dialect.Bind(st.SQL, st.Args, []any{micros(now)})
	for i, arg := range args {
		args[i] = storedValue(arg)
	}
	if st.Result == nil {
		changed, err := c.exec(text, args...)
		if st.Changed != nil {
			*st.Changed = changed
		}
		return err
	}
	columns := st.Result.Start()
	for i, column := range columns {
		columns[i] = scanDestination(column)
	}
	return c.eachRow(func(rows *sql.Rows) error {
		err := rows.Scan(columns...)
		if err == nil {
			st.Result.Add()
		}
		return err
	}, text, args...)
}

// storedValue returns the stored form of a parameter.
func storedValue(arg any) any {
	switch v := arg.(type) {
	case time.Time:
		return micros(v)
	case *time.Time:
		if v == nil {
			return nil
		}
		return micros(*v)
	case time.Duration:
		return v.Microseconds()
	case []string:
		return jsonList(v)
	default:
		return arg
	}
}

// scanDestination is the inverse of storedValue, for the pointer to a column.
func scanDestination(column any) any {
	switch to := column.(type) {
	case *time.Time:
		return (*storedTime)(to)
	case **time.Time:
		return optionalTime{to}
	case *time.Duration:
		return (*storedDuration)(to)
	default:
		return column
	}
}

// storedDuration is a scan destination for a duration. NULL is 0.
type storedDuration time.Duration

func (d *storedDuration) Scan(src any) error {
	var v sql.NullInt64
	err := v.Scan(src)
	*d = storedDuration(time.Duration(v.Int64) * time.Microsecond)
	return err
}
