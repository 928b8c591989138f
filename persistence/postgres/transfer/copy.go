package transfer

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// batchBytes ends a transaction early if its rows are large.
const batchBytes = 32 << 20

// copyTable writes the rows of a table that the target does not have yet.
func (r *run) copyTable(ctx context.Context, i int) (err error) {
	t := tables[i]
	present, types, err := r.describeTarget(ctx, t)
	if err != nil {
		return err
	}
	r.progress.advance(present)
	rows, err := readSource(ctx, r.source, t, present)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, rows.close()) }()
	for present < r.sums[i].rows {
		n, err := r.copyBatch(ctx, t, &batch{source: rows, types: types, rowsLeft: r.cfg.BatchRows, bytesLeft: batchBytes})
		if err != nil || n == 0 { // if rows are missing, the verification fails
			return err
		}
		present += n
		r.result.Copied += n
		r.progress.advance(n)
	}
	return nil
}

// describeTarget returns the number of rows in a table, and the type OIDs of t.columns.
func (r *run) describeTarget(ctx context.Context, t table) (rows int64, types []uint32, err error) {
	err = r.transaction(ctx, func(tx pgx.Tx) error {
		// The last transaction of a killed process may still be committing.
		if _, err := tx.Exec(ctx, "LOCK TABLE "+t.name+" IN SHARE MODE"); err != nil {
			return err
		}
		description, err := tx.Conn().PgConn().Prepare(ctx, "", t.targetSQL(), nil)
		if err != nil {
			return err
		}
		for _, field := range description.Fields {
			types = append(types, field.DataTypeOID)
		}
		return tx.QueryRow(ctx, "SELECT count(*) FROM "+t.name).Scan(&rows)
	})
	return rows, types, err
}

func (r *run) copyBatch(ctx context.Context, t table, b *batch) (rows int64, err error) {
	err = r.transaction(ctx, func(tx pgx.Tx) error {
		rows, err = tx.CopyFrom(ctx, pgx.Identifier{t.name}, t.columns(), pgx.CopyFromFunc(b.next))
		return err
	})
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok && pg.Where != "" {
		err = fmt.Errorf("%w (%s)", err, pg.Where) // names the column
	}
	return rows, err
}

// batch is the part of a table that one transaction writes.
type batch struct {
	source              *sourceRows
	types               []uint32
	rowsLeft, bytesLeft int
}

// next returns a row in the types of PostgreSQL, or nil at the end of the batch.
func (b *batch) next() ([]any, error) {
	if b.rowsLeft <= 0 || b.bytesLeft <= 0 || !b.source.next() {
		return nil, b.source.err
	}
	b.rowsLeft--
	row := slices.Clone(b.source.values)
	for i, value := range row {
		switch v := value.(type) {
		case []byte:
			b.bytesLeft -= len(v)
		case int64:
			switch b.types[i] {
			case pgtype.TimestamptzOID:
				row[i] = time.UnixMicro(v)
			case pgtype.BoolOID:
				row[i] = v != 0
			}
		}
	}
	return row, nil
}
