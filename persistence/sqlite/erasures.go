package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/persistence"
)

const (
	requestErasure = `INSERT INTO catbird_erasures (account, requested_at, due_at) VALUES (@account, @now, @now) ON CONFLICT DO NOTHING`
	findErasure    = `SELECT account, requested_at, holder, step, position, seq FROM catbird_erasures WHERE account = @account`
	takeErasure    = `UPDATE catbird_erasures SET holder = @holder, due_at = @due
		WHERE account = (SELECT account FROM catbird_erasures WHERE due_at <= @now ORDER BY due_at LIMIT 1)
		RETURNING account, requested_at, holder, step, position, seq`
	saveErasure = `UPDATE catbird_erasures SET step = @step, position = @position, seq = @seq, due_at = @due
		WHERE account = @account AND holder = @holder`
	finishErasure = `DELETE FROM catbird_erasures WHERE account = @account AND holder = @holder`
)

// RequestErasure records that an account must be erased.
func (s *Store) RequestErasure(ctx context.Context, account string) error {
	return s.write(ctx, "request erasure", func(c *conn) error {
		_, err := c.exec(requestErasure, sql.Named("account", account), sql.Named("now", micros(time.Now())))
		return err
	})
}

// FindErasure returns the unfinished erasure of an account, or nil.
func (s *Store) FindErasure(ctx context.Context, account string) (e *persistence.Erasure, err error) {
	err = s.query(ctx, "find erasure", func(c *conn) error {
		e, err = scanErasure(c.row(findErasure, sql.Named("account", account)))
		return err
	})
	return e, err
}

// ErasingAccounts returns the accounts whose erasure is unfinished.
func (s *Store) ErasingAccounts(ctx context.Context, limit int) (accounts []string, err error) {
	err = s.query(ctx, "list erasures", func(c *conn) (err error) {
		accounts, err = selectAll(c, oneField[string], `SELECT account FROM catbird_erasures ORDER BY account LIMIT @limit`, sql.Named("limit", limit))
		return err
	})
	return accounts, err
}

// TakeErasure reserves the erasure that has waited longest.
func (s *Store) TakeErasure(ctx context.Context, holder string, lease time.Duration) (e *persistence.Erasure, err error) {
	err = s.write(ctx, "take erasure", func(c *conn) error {
		now := time.Now()
		e, err = scanErasure(c.row(takeErasure, sql.Named("holder", holder), sql.Named("now", micros(now)), sql.Named("due", micros(now.Add(lease)))))
		return err
	})
	return e, err
}

func scanErasure(r row) (*persistence.Erasure, error) {
	var e persistence.Erasure
	var at int64
	if found, err := r.found(&e.Account, &at, &e.Holder, &e.Step, &e.Position, &e.Seq); !found {
		return nil, err
	}
	e.RequestedAt = fromMicros(at)
	return &e, nil
}

// SaveErasure stores the progress of an erasure.
func (s *Store) SaveErasure(ctx context.Context, e persistence.Erasure, lease time.Duration) (held bool, err error) {
	err = s.write(ctx, "save erasure", func(c *conn) error {
		n, err := c.exec(saveErasure, sql.Named("account", e.Account), sql.Named("holder", e.Holder), sql.Named("step", e.Step),
			sql.Named("position", e.Position), sql.Named("seq", e.Seq), sql.Named("due", micros(time.Now().Add(lease))))
		held = n > 0
		return err
	})
	return held, err
}

// FinishErasure deletes the record of an erasure.
func (s *Store) FinishErasure(ctx context.Context, e persistence.Erasure) error {
	return s.write(ctx, "finish erasure", func(c *conn) error {
		_, err := c.exec(finishErasure, sql.Named("account", e.Account), sql.Named("holder", e.Holder))
		return err
	})
}
