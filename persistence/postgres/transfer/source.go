package transfer

import (
	"context"
	"database/sql"
	"errors"

	"catbird/persistence/sqlite"
)

// sourceRows streams the rows of a table in SQLite.
type sourceRows struct {
	rows   *sql.Rows
	values []any // of the current row: nil, int64, string or []byte
	fields []any // pointers to values
	err    error
}

// readSource returns the rows of t after the first skip. The caller closes them.
func readSource(ctx context.Context, source *sqlite.Export, t table, skip int64) (*sourceRows, error) {
	rows, err := source.Query(ctx, t.sourceSQL(skip)) //nolint:rowserrcheck // sourceRows.close checks it
	if err != nil {
		return nil, err
	}
	r := &sourceRows{rows: rows, values: make([]any, len(t.columns()))}
	for i := range r.values {
		r.fields = append(r.fields, &r.values[i])
	}
	return r, nil
}

// next reads a row into r.values. It returns false at the end and after an error.
func (r *sourceRows) next() bool {
	if r.err != nil || !r.rows.Next() {
		return false
	}
	r.err = r.rows.Scan(r.fields...)
	for i, value := range r.values {
		if b, ok := value.([]byte); ok && b == nil { // an empty blob, which pgx would send as NULL
			r.values[i] = []byte{}
		}
	}
	return r.err == nil
}

// close returns the error that ended the rows, if any.
func (r *sourceRows) close() error { return errors.Join(r.err, r.rows.Err(), r.rows.Close()) }

// checksumSource returns the checksum that t must have in the target.
func (r *run) checksumSource(ctx context.Context, t table) (sum checksum, err error) {
	rows, err := readSource(ctx, r.source, t, 0)
	if err != nil {
		return sum, err
	}
	defer func() { err = errors.Join(err, rows.close()) }()
	for rows.next() {
		if err := sum.add(rows.values); err != nil {
			return sum, err
		}
		r.progress.advance(1)
	}
	return sum, nil
}
