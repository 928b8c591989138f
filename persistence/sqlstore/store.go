package sqlstore

import (
	"context"
	"time"
)

// Store implements the methods of [catbird/persistence.Store] that are the same for both databases. The interfaces of
// that package document them.
type Store struct{ db DB }

// New returns a Store that runs its statements on db.
func New(db DB) *Store { return &Store{db} }

// exec runs one statement, and ignores its result.
func (s *Store) exec(ctx context.Context, operation string, mode Mode, sql string, args Args) error {
	return s.db.Run(ctx, operation, mode, newBatch(args).exec(sql))
}

// count runs one statement, and returns the number of rows that it has changed.
func (s *Store) count(ctx context.Context, operation string, mode Mode, sql string, args Args) (changed int64, err error) {
	err = s.db.Run(ctx, operation, mode, newBatch(args).count(&changed, sql))
	return zeroIfFailed(changed, err)
}

// all runs one statement, and returns its rows.
func (s *Store) all[T any](ctx context.Context, operation string, mode Mode, sql string, args Args) (rows []T, err error) {
	err = s.db.Run(ctx, operation, mode, newBatch(args).all(&rows, sql))
	return zeroIfFailed(rows, err)
}

// one runs one statement, and returns its only row, or the zero value.
func (s *Store) one[T any](ctx context.Context, operation string, mode Mode, sql string, args Args) (row T, err error) {
	err = s.db.Run(ctx, operation, mode, newBatch(args).one(&row, sql))
	return zeroIfFailed(row, err)
}

// find returns the only row of a query, or the error missing.
func (s *Store) find[T any](ctx context.Context, operation string, missing error, sql string, args Args) (row T, err error) {
	rows, err := s.all[T](ctx, operation, Read, sql, args)
	switch {
	case err != nil:
		return row, err
	case len(rows) == 0:
		return row, missing
	}
	return rows[0], nil
}

// lookUp is like all for a frequent query that reads a few rows by key; see [DB.LookUp].
func (s *Store) lookUp[T any](ctx context.Context, operation, sql string, args Args) ([]T, error) {
	result, err := s.db.LookUp(ctx, operation, sql, args, func() Result { return &allRows[T]{out: new([]T)} })
	if err != nil {
		return nil, err
	}
	return *result.(*allRows[T]).out, nil
}

// zeroIfFailed drops the result of a transaction that has failed after its statement.
func zeroIfFailed[T any](result T, err error) (T, error) {
	if err != nil {
		return *new(T), err
	}
	return result, nil
}

// firstOrNil returns the first row, or nil.
func firstOrNil[T any](rows []T, err error) (*T, error) {
	if len(rows) == 0 {
		return nil, err
	}
	return &rows[0], err
}

// nullIfZero returns the parameter for an optional time.
func nullIfZero(t time.Time) *time.Time {
	if t.IsZero() {
		return nil
	}
	return &t
}
