package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	setAccess = `INSERT INTO catbird_decisions VALUES (@account, 'access', @action, @now)
		ON CONFLICT (account, subject) DO UPDATE SET action = excluded.action, decided_at = max(excluded.decided_at, decided_at + 1)`

	listAccess = `SELECT account, action, decided_at FROM catbird_decisions
		WHERE account > @after AND subject = 'access' ORDER BY account LIMIT @limit`
)

// SetAccess allows or disallows an account.
func (s *Store) SetAccess(ctx context.Context, account string, action persistence.Action) error {
	_, err := s.moderate(ctx, "allow or disallow an account", setAccess, sql.Named("account", account), sql.Named("action", string(action)), namedNow())
	return err
}

// ListAccess returns a page of the allowed and disallowed accounts.
func (s *Store) ListAccess(ctx context.Context, after string, limit int) ([]persistence.Decision, error) {
	return queryAll(ctx, s, "list allowed accounts", func(d *persistence.Decision) []any {
		return []any{&d.Account, &d.Action, (*storedTime)(&d.At)}
	}, listAccess, sql.Named("after", after), sql.Named("limit", limit))
}
