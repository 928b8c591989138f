package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	banSQL = `
INSERT INTO catbird_bans AS b (account, reason, created_at) VALUES (@account, @reason, now())
ON CONFLICT (account) DO UPDATE SET reason = coalesce(nullif(excluded.reason, ''), b.reason)`

	unbanSQL = `DELETE FROM catbird_bans WHERE account = @account`

	listBansSQL = `SELECT account, reason, created_at FROM catbird_bans WHERE account > @after ORDER BY account LIMIT @limit`

	versionSQL = `SELECT coalesce((SELECT version FROM catbird_versions WHERE name = @table), 0)`
)

// Ban bans an account.
func (s *Store) Ban(ctx context.Context, account, reason string) error {
	return s.moderate(ctx, "ban an account", banSQL, pgx.NamedArgs{"account": account, "reason": reason})
}

// Unban ends a ban.
func (s *Store) Unban(ctx context.Context, account string) error {
	return s.moderate(ctx, "end a ban", unbanSQL, pgx.NamedArgs{"account": account})
}

// ListBans returns a page of the bans.
func (s *Store) ListBans(ctx context.Context, after string, limit int) ([]persistence.Ban, error) {
	bans, err := selectAll[persistence.Ban](ctx, s, "list bans", reads, listBansSQL, pgx.NamedArgs{"after": after, "limit": limit})
	for i := range bans {
		bans[i].CreatedAt = bans[i].CreatedAt.UTC()
	}
	return bans, err
}

// BansVersion returns a value that changes with the bans.
func (s *Store) BansVersion(ctx context.Context) (persistence.BansVersion, error) {
	version, err := s.versionOf(ctx, "check the bans", "catbird_bans")
	return persistence.BansVersion(version), err
}

func (s *Store) versionOf(ctx context.Context, operation, table string) (version int64, err error) {
	err = s.queryRow(ctx, s.main, operation, reads, versionSQL, []any{pgx.NamedArgs{"table": table}}, func(row pgx.Row) error { return row.Scan(&version) })
	return version, err
}
