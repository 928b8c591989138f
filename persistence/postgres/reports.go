package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// moderate runs an idempotent statement about reports or bans.
func (s *Store) moderate(ctx context.Context, operation, sql string, args pgx.NamedArgs) error {
	_, err := selectAll[struct{}](ctx, s, operation, reads, sql, args)
	return err
}
