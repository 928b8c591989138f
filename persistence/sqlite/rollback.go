package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/persistence"
)

const (
	putRollback = `REPLACE INTO catbird_rollback VALUES (@node, @at)`

	selectRollback = `SELECT r.began_at, EXISTS (SELECT 1 FROM catbird_rollback WHERE node = @node AND began_at = r.began_at)
		FROM catbird_rollback r WHERE r.node = ''`
)

// StartRollback stores a rollback.
func (s *Store) StartRollback(ctx context.Context, at time.Time) error {
	_, err := s.moderate(ctx, "store a rollback", putRollback, sql.Named("node", ""), sql.Named("at", micros(at)))
	return err
}

// EndRollbackFor ends a rollback for one node.
func (s *Store) EndRollbackFor(ctx context.Context, node string, at time.Time) error {
	_, err := s.moderate(ctx, "end a rollback for a node", putRollback, sql.Named("node", node), sql.Named("at", micros(at)))
	return err
}

// EndRollback ends the rollback for all nodes.
func (s *Store) EndRollback(ctx context.Context) error {
	_, err := s.moderate(ctx, "end the rollback", `DELETE FROM catbird_rollback`)
	return err
}

// Rollback returns the rollback as it applies to a node.
func (s *Store) Rollback(ctx context.Context, node string) (persistence.Rollback, error) {
	rows, err := queryAll(ctx, s, "read the rollback", func(r *persistence.Rollback) []any {
		return []any{(*storedTime)(&r.At), &r.Ended}
	}, selectRollback, sql.Named("node", node))
	if err != nil || len(rows) == 0 {
		return persistence.Rollback{}, err
	}
	return rows[0], nil
}
