package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	setAccessSQL = `
INSERT INTO catbird_decisions AS d VALUES (@account, 'access', @action, now())
ON CONFLICT (account, subject) DO UPDATE
SET action = excluded.action, decided_at = greatest(excluded.decided_at, d.decided_at + interval '1 microsecond')`

	listAccessSQL = `
SELECT account, action, decided_at FROM catbird_decisions WHERE account > @after AND subject = 'access' ORDER BY account LIMIT @limit`
)

// SetAccess allows or disallows an account.
func (s *Store) SetAccess(ctx context.Context, account string, action persistence.Action) error {
	return s.moderate(ctx, "allow or disallow an account", setAccessSQL, pgx.NamedArgs{"account": account, "action": string(action)})
}

// ListAccess returns a page of the allowed and disallowed accounts.
func (s *Store) ListAccess(ctx context.Context, after string, limit int) ([]persistence.Decision, error) {
	return selectAll[persistence.Decision](ctx, s, "list allowed accounts", reads, listAccessSQL, pgx.NamedArgs{"after": after, "limit": limit})
}
