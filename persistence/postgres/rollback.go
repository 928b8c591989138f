package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	putRollbackSQL = `INSERT INTO catbird_rollback VALUES (@node, @at) ON CONFLICT (node) DO UPDATE SET began_at = excluded.began_at`

	rollbackSQL = `
SELECT r.began_at, EXISTS (SELECT FROM catbird_rollback WHERE node = @node AND began_at = r.began_at)
FROM catbird_rollback r WHERE r.node = ''`
)

// StartRollback stores a rollback.
func (s *Store) StartRollback(ctx context.Context, at time.Time) error {
	return s.moderate(ctx, "store a rollback", putRollbackSQL, pgx.NamedArgs{"node": "", "at": at})
}

// EndRollbackFor ends a rollback for one node.
func (s *Store) EndRollbackFor(ctx context.Context, node string, at time.Time) error {
	return s.moderate(ctx, "end a rollback for a node", putRollbackSQL, pgx.NamedArgs{"node": node, "at": at})
}

// EndRollback ends the rollback for all nodes.
func (s *Store) EndRollback(ctx context.Context) error {
	return s.moderate(ctx, "end the rollback", `DELETE FROM catbird_rollback`, pgx.NamedArgs{})
}

// Rollback returns the rollback as it applies to a node.
func (s *Store) Rollback(ctx context.Context, node string) (persistence.Rollback, error) {
	rows, err := selectAll[persistence.Rollback](ctx, s, "read the rollback", reads, rollbackSQL, pgx.NamedArgs{"node": node})
	if err != nil || len(rows) == 0 {
		return persistence.Rollback{}, err
	}
	return rows[0], nil
}
