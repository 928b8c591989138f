package sqlstore

import (
	"context"

	"catbird/persistence"
)

// Ban bans an account.
func (s *Store) Ban(ctx context.Context, account, reason string) error {
	return s.exec(ctx, "ban an account", Idempotent, `
		INSERT INTO catbird_bans AS b (account, reason, created_at) VALUES (@account, @reason, now())
		ON CONFLICT (account) DO UPDATE SET reason = coalesce(nullif(excluded.reason, ''), b.reason)`,
		Args{"account": account, "reason": reason})
}

// Unban ends a ban.
func (s *Store) Unban(ctx context.Context, account string) error {
	return s.exec(ctx, "end a ban", Idempotent, `DELETE FROM catbird_bans WHERE account = @account`, Args{"account": account})
}

// ListBans returns a page of the bans.
func (s *Store) ListBans(ctx context.Context, after string, limit int) ([]persistence.Ban, error) {
	return s.all[persistence.Ban](ctx, "list bans", Read,
		`SELECT account, reason, created_at FROM catbird_bans WHERE account > @after ORDER BY account LIMIT @limit`,
		Args{"after": after, "limit": limit})
}
