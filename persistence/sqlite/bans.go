package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	insertBan = `INSERT INTO catbird_bans (account, reason, created_at) VALUES (@account, @reason, @now)
		ON CONFLICT (account) DO UPDATE SET reason = coalesce(nullif(excluded.reason, ''), reason)`

	deleteBan = `DELETE FROM catbird_bans WHERE account = @account`

	listBans = `SELECT account, reason, created_at FROM catbird_bans WHERE account > @after ORDER BY account LIMIT @limit`

	selectBansVersion = `SELECT version FROM catbird_versions WHERE name = 'catbird_bans'`
)

// Ban bans an account.
func (s *Store) Ban(ctx context.Context, account, reason string) error {
	_, err := s.moderate(ctx, "ban an account", insertBan, sql.Named("account", account), sql.Named("reason", reason), namedNow())
	return err
}

// Unban ends a ban.
func (s *Store) Unban(ctx context.Context, account string) error {
	_, err := s.moderate(ctx, "end a ban", deleteBan, sql.Named("account", account))
	return err
}

// ListBans returns a page of the bans.
func (s *Store) ListBans(ctx context.Context, after string, limit int) ([]persistence.Ban, error) {
	return queryAll(ctx, s, "list bans", func(b *persistence.Ban) []any {
		return []any{&b.Account, &b.Reason, (*storedTime)(&b.CreatedAt)}
	}, listBans, sql.Named("after", after), sql.Named("limit", limit))
}

// BansVersion returns a value that changes with the bans.
func (s *Store) BansVersion(ctx context.Context) (v persistence.BansVersion, err error) {
	err = s.query(ctx, "check the bans", func(c *conn) error { return c.row(selectBansVersion).scan(&v) })
	return v, err
}
