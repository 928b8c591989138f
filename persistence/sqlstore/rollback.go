package sqlstore

import (
	"context"
	"time"

	"catbird/persistence"
)

const putRollback = `INSERT INTO catbird_rollback VALUES (@node, @at) ON CONFLICT (node) DO UPDATE SET began_at = excluded.began_at`

// StartRollback stores a rollback.
func (s *Store) StartRollback(ctx context.Context, at time.Time) error {
	return s.exec(ctx, "store a rollback", Idempotent, putRollback, Args{"node": "", "at": at})
}

// EndRollbackFor ends a rollback for one node.
func (s *Store) EndRollbackFor(ctx context.Context, node string, at time.Time) error {
	return s.exec(ctx, "end a rollback for a node", Idempotent, putRollback, Args{"node": node, "at": at})
}

// EndRollback ends the rollback for all nodes.
func (s *Store) EndRollback(ctx context.Context) error {
	return s.exec(ctx, "end the rollback", Idempotent, `DELETE FROM catbird_rollback`, nil)
}

// Rollback returns the rollback as it applies to a node.
func (s *Store) Rollback(ctx context.Context, node string) (persistence.Rollback, error) {
	return s.one[persistence.Rollback](ctx, "read the rollback", Read, `
		SELECT r.began_at, EXISTS (SELECT 1 FROM catbird_rollback WHERE node = @node AND began_at = r.began_at)
		FROM catbird_rollback r WHERE r.node = ''`,
		Args{"node": node})
}
