package sqlite

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	driver "modernc.org/sqlite"
	sqlite3 "modernc.org/sqlite/lib"

	"catbird/conversation"
	"catbird/persistence"
)

// write runs f in a write transaction and commits it. On a full disk, it may run f again in a new transaction.
func (s *Store) write(ctx context.Context, operation string, f func(*conn) error) error {
	return s.transact(ctx, operation, false, f)
}

// writeUrgent is like write, but goes ahead of other waiting writes.
func (s *Store) writeUrgent(ctx context.Context, operation string, f func(*conn) error) error {
	return s.transact(ctx, operation, true, f)
}

// maxInterruptions limits how often writeEach gives up the connection, so that it keeps up on a busy node.
const maxInterruptions = 7

// writeEach writes items that are independent of each other. If an urgent write is waiting, it commits early and
// continues afterwards. After an error, it returns the items whose transaction has failed or not begun.
func writeEach[T any](ctx context.Context, s *Store, operation string, items []T, f func(*conn, T) error) (rest []T, err error) {
	for atLeast := 1 + len(items)/(maxInterruptions+1); len(items) > 0; {
		var n int
		err := s.write(ctx, operation, func(c *conn) error {
			for n = 0; n < len(items) && (n < atLeast || !s.writers.hasUrgentWaiter()); n++ {
				if err := f(c, items[n]); err != nil {
					return err
				}
			}
			return nil
		})
		if err != nil {
			return items, err
		}
		items = items[n:]
	}
	return nil, nil
}

func (s *Store) transact(ctx context.Context, operation string, urgent bool, f func(*conn) error) error {
	c, err := s.writers.acquire(ctx, urgent)
	if err != nil {
		return wrapError(operation, err)
	}
	defer s.writers.release(c)
	space := s.reserve.measure()
	s.reserve.refill(space, minFree)
	attempt := func() error {
		c.room, c.roomHasFreePages = space.room(), false
		return transactOnce(ctx, c, operation, f)
	}
	if err := attempt(); !IsFull(err) {
		return err
	}
	s.restartLog(c)
	return s.reserve.use(attempt)
}

func transactOnce(ctx context.Context, c *conn, operation string, f func(*conn) error) error {
	if err := begin(c, "BEGIN IMMEDIATE"); err != nil {
		return wrapError(operation, err)
	}
	committed := false
	defer func() {
		if !committed { // also when f panics
			rollback(c)
		}
	}()
	if err := f(c); err != nil {
		return wrapError(operation, err)
	}
	if err := ctx.Err(); err != nil {
		return wrapError(operation, fmt.Errorf("%w: %w", persistence.ErrUnavailable, err))
	}
	if _, err := c.exec("COMMIT"); err != nil {
		if code := codeOf(err); code == sqlite3.SQLITE_BUSY || code == sqlite3.SQLITE_FULL {
			return wrapError(operation, err) // the log has no complete commit
		}
		// The log may have reached the disk.
		return fmt.Errorf("sqlite: %s: commit: %w: %w", operation, persistence.ErrOutcomeUnknown, err)
	}
	committed = true
	return nil
}

// snapshot runs f, which only reads, on one snapshot of the database.
func (s *Store) snapshot(ctx context.Context, operation string, f func(*conn) error) error {
	return s.query(ctx, operation, func(c *conn) error {
		if err := begin(c, "BEGIN"); err != nil {
			return err
		}
		defer rollback(c)
		return f(c)
	})
}

// query runs f, which reads with a single statement.
func (s *Store) query(ctx context.Context, operation string, f func(*conn) error) error {
	c, err := s.readers.acquire(ctx, false)
	if err != nil {
		return wrapError(operation, err)
	}
	defer s.readers.release(c)
	return wrapError(operation, f(c))
}

// begin begins a transaction. A failed commit may have left one open, which it rolls
// back.
func begin(c *conn, text string) error {
	_, err := c.exec(text)
	if err != nil && codeOf(err) == sqlite3.SQLITE_ERROR {
		rollback(c)
		_, err = c.exec(text)
	}
	return err
}

// rollback ends a transaction. It ignores errors: SQLite may have rolled it back
// already.
func rollback(c *conn) { _, _ = c.exec("ROLLBACK") }

// codeOf returns SQLite's primary result code, or 0 if err has none.
func codeOf(err error) int {
	var e *driver.Error
	if errors.As(err, &e) {
		return e.Code() & 0xff
	}
	return 0
}

// wrapError adds the operation to err, and also ErrUnavailable if the database is unavailable. It
// returns nil, API errors and ownership errors unchanged.
func wrapError(operation string, err error) error {
	var refusal *conversation.Error
	var ownedErr *persistence.OwnedElsewhereError
	switch {
	case err == nil, errors.As(err, &refusal), errors.As(err, &ownedErr):
		return err
	case errors.Is(err, persistence.ErrUnavailable), errors.Is(err, persistence.ErrSessionExpired):
		return fmt.Errorf("sqlite: %s: %w", operation, err)
	case codeOf(err) == sqlite3.SQLITE_BUSY:
		return fmt.Errorf("sqlite: %s: %w: %w", operation, persistence.ErrLocked, err)
	case isUnavailable(err):
		return fmt.Errorf("sqlite: %s: %w: %w", operation, persistence.ErrUnavailable, err)
	default:
		return fmt.Errorf("sqlite: %s: %w", operation, err)
	}
}

// isUnavailable reports whether the file or the machine failed, rather than the statement.
func isUnavailable(err error) bool {
	switch codeOf(err) {
	case sqlite3.SQLITE_BUSY, sqlite3.SQLITE_LOCKED, sqlite3.SQLITE_NOMEM, sqlite3.SQLITE_READONLY, sqlite3.SQLITE_IOERR,
		sqlite3.SQLITE_FULL, sqlite3.SQLITE_CANTOPEN, sqlite3.SQLITE_PROTOCOL, sqlite3.SQLITE_INTERRUPT:
		return true
	}
	return errors.Is(err, sql.ErrConnDone)
}

// isRejectedRow reports whether the database rejected a row because of its content, which affects
// only one batch.
func isRejectedRow(err error) bool {
	switch codeOf(err) {
	case sqlite3.SQLITE_CONSTRAINT, sqlite3.SQLITE_TOOBIG, sqlite3.SQLITE_MISMATCH, sqlite3.SQLITE_RANGE:
		return true
	}
	return false
}
