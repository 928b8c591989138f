package sqlite

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"time"

	_ "modernc.org/sqlite" // the driver
)

// conn is a connection with its prepared statements. The cache is bounded, because all statement
// texts are constants. A conn is not safe for concurrent use.
type conn struct {
	sc    *sql.Conn
	stmts map[string]*sql.Stmt

	// room is what the current write transaction may still add; see takeRoom.
	room             int64
	roomHasFreePages bool
}

// busyTimeout applies while SQLite recovers or checkpoints.
const busyTimeout = "busy_timeout(5000)"

// background is the context of every statement, because running statements are never interrupted.
var background = context.Background()

// openDB opens the database file at path with additional pragmas.
func openDB(path string, extra ...string) (*sql.DB, error) {
	q := url.Values{"_pragma": append([]string{
		busyTimeout,
		"foreign_keys(1)",
		"temp_store(MEMORY)", // sorting needs no temporary files
		"synchronous(FULL)",  // sync each commit to disk
		"journal_size_limit(67108864)",
	}, extra...)}
	u := url.URL{Scheme: "file", Path: path, RawQuery: q.Encode()}
	return sql.Open("sqlite", u.String())
}

func openConn(ctx context.Context, db *sql.DB) (*conn, error) {
	sc, err := db.Conn(ctx)
	if err != nil {
		return nil, err
	}
	return &conn{sc: sc, stmts: map[string]*sql.Stmt{}}, nil
}

func (c *conn) close() error {
	var errs []error
	for _, s := range c.stmts {
		errs = append(errs, s.Close())
	}
	errs = append(errs, c.sc.Close())
	return errors.Join(errs...)
}

func (c *conn) prepare(text string) (*sql.Stmt, error) {
	if s := c.stmts[text]; s != nil {
		return s, nil
	}
	s, err := c.sc.PrepareContext(background, text)
	if err != nil {
		return nil, fmt.Errorf("prepare: %w", err)
	}
	c.stmts[text] = s
	return s, nil
}

// exec runs a statement and returns the number of changed rows.
func (c *conn) exec(text string, args ...any) (int64, error) {
	res, err := c.result(text, args...)
	if err != nil {
		return 0, err
	}
	return res.RowsAffected()
}

func (c *conn) result(text string, args ...any) (sql.Result, error) {
	s, err := c.prepare(text)
	if err != nil {
		return nil, err
	}
	return s.ExecContext(background, args...)
}

// row is the result of a query for one row.
type row struct {
	r   *sql.Row
	err error
}

func (r row) scan(dest ...any) error {
	if r.err != nil {
		return r.err
	}
	return r.r.Scan(dest...)
}

// found scans the row and reports whether there is one.
func (r row) found(dest ...any) (bool, error) {
	err := r.scan(dest...)
	if errors.Is(err, sql.ErrNoRows) {
		return false, nil
	}
	return err == nil, err
}

func (c *conn) row(text string, args ...any) row {
	s, err := c.prepare(text)
	if err != nil {
		return row{err: err}
	}
	return row{r: s.QueryRowContext(background, args...)}
}

// errStop ends eachRow without an error.
var errStop = errors.New("stop")

// eachRow calls scan for each row.
func (c *conn) eachRow(scan func(*sql.Rows) error, text string, args ...any) error {
	s, err := c.prepare(text)
	if err != nil {
		return err
	}
	rows, err := s.QueryContext(background, args...)
	if err != nil {
		return err
	}
	defer rows.Close()
	for rows.Next() {
		if err := scan(rows); errors.Is(err, errStop) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return rows.Err()
}

// selectAll returns the rows of a statement. fields returns the scan destinations for one row.
func selectAll[T any](c *conn, fields func(*T) []any, text string, args ...any) (out []T, err error) {
	err = c.eachRow(func(rows *sql.Rows) error {
		out = append(out, *new(T))
		return rows.Scan(fields(&out[len(out)-1])...)
	}, text, args...)
	return out, err
}

// queryAll is selectAll for an operation that consists of one query.
func queryAll[T any](ctx context.Context, s *Store, operation string, fields func(*T) []any, text string, args ...any) (out []T, err error) {
	err = s.query(ctx, operation, func(c *conn) (err error) {
		out, err = selectAll(c, fields, text, args...)
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// oneField is the fields function for rows with one column.
func oneField[T any](v *T) []any { return []any{v} }

// storedTime is a scan destination for a time. NULL is the zero time.
type storedTime time.Time

func (t *storedTime) Scan(src any) error {
	var v sql.NullInt64
	err := v.Scan(src)
	*t = storedTime(fromNullMicros(v))
	return err
}

// optionalTime is a scan destination for a time. NULL leaves the pointer nil.
type optionalTime struct{ to **time.Time }

func (t optionalTime) Scan(src any) error {
	if src == nil {
		return nil
	}
	*t.to = new(time.Time)
	return (*storedTime)(*t.to).Scan(src)
}

// micros returns the stored form of a time.
func micros(t time.Time) int64 { return t.UnixMicro() }

// microsOrNull is micros, with NULL for the zero time.
func microsOrNull(t time.Time) any {
	if t.IsZero() {
		return nil
	}
	return t.UnixMicro()
}

func fromMicros(v int64) time.Time { return time.UnixMicro(v).UTC() }

func fromNullMicros(v sql.NullInt64) time.Time {
	if !v.Valid {
		return time.Time{}
	}
	return fromMicros(v.Int64)
}

// textOrNull returns NULL for an empty string.
func textOrNull(s string) any {
	if s == "" {
		return nil
	}
	return s
}

// blob returns b, or an empty slice if b is nil: the column may be NOT NULL.
func blob(b []byte) []byte {
	if b == nil {
		return []byte{}
	}
	return b
}

// jsonList encodes a list for json_each, so that a statement's text does not depend on the length
// of the list.
func jsonList(list []string) string {
	b, err := json.Marshal(list)
	if err != nil {
		panic("sqlite: cannot encode a list: " + err.Error())
	}
	return string(b)
}
