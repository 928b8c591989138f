package sqlstore

import (
	"context"
	"time"

	"catbird/persistence"
)

const erasureColumns = `account, requested_at, holder, step, position, seq`

// RequestErasure records that an account must be erased.
func (s *Store) RequestErasure(ctx context.Context, account string) error {
	return s.exec(ctx, "request an erasure", Change,
		`INSERT INTO catbird_erasures (account, requested_at, due_at) VALUES (@account, now(), now()) ON CONFLICT DO NOTHING`, Args{"account": account})
}

// FindErasure returns the unfinished erasure of an account, or nil.
func (s *Store) FindErasure(ctx context.Context, account string) (*persistence.Erasure, error) {
	return firstOrNil(s.lookUp[persistence.Erasure](ctx, "find an erasure",
		`SELECT `+erasureColumns+` FROM catbird_erasures WHERE account = @account`, Args{"account": account}))
}

// ErasingAccounts returns the accounts whose erasure is unfinished.
func (s *Store) ErasingAccounts(ctx context.Context, limit int) ([]string, error) {
	return s.all[string](ctx, "list erasures", Read, `SELECT account FROM catbird_erasures ORDER BY account LIMIT @limit`, Args{"limit": limit})
}

// TakeErasure reserves the erasure that has waited longest.
func (s *Store) TakeErasure(ctx context.Context, holder string, lease time.Duration) (*persistence.Erasure, error) {
	return firstOrNil(s.all[persistence.Erasure](ctx, "take an erasure", Change, `
		UPDATE catbird_erasures SET holder = @holder, due_at = now() + @lease
		WHERE account = (SELECT account FROM catbird_erasures WHERE due_at <= now() ORDER BY due_at LIMIT 1 FOR UPDATE SKIP LOCKED)
		RETURNING `+erasureColumns,
		Args{"holder": holder, "lease": lease}))
}

// SaveErasure stores the progress of an erasure.
func (s *Store) SaveErasure(ctx context.Context, e persistence.Erasure, lease time.Duration) (held bool, err error) {
	saved, err := s.count(ctx, "save an erasure", Change, `
		UPDATE catbird_erasures SET step = @step, position = @position, seq = @seq, due_at = now() + @lease WHERE account = @account AND holder = @holder`,
		Args{"account": e.Account, "holder": e.Holder, "step": e.Step, "position": e.Position, "seq": e.Seq, "lease": lease})
	return saved > 0, err
}

// FinishErasure deletes the record of an erasure.
func (s *Store) FinishErasure(ctx context.Context, e persistence.Erasure) error {
	return s.exec(ctx, "finish an erasure", Change,
		`DELETE FROM catbird_erasures WHERE account = @account AND holder = @holder`, Args{"account": e.Account, "holder": e.Holder})
}
