package sqlite

import (
	"context"

	"catbird/persistence"
)

const selectVersions = `SELECT (SELECT version FROM catbird_versions WHERE name = 'catbird_bans'),
	(SELECT version FROM catbird_versions WHERE name = 'catbird_decisions'),
	(SELECT began_at FROM catbird_rollback WHERE node = ''), EXISTS (SELECT 1 FROM catbird_push_subscriptions)`

// Versions returns the versions of what a node keeps in memory.
func (s *Store) Versions(ctx context.Context) (v persistence.Versions, err error) {
	var rollback *int64
	err = s.query(ctx, "read the versions", func(c *conn) error {
		return c.row(selectVersions).scan(&v.Bans, &v.Decisions, &rollback, &v.PushSubscribed)
	})
	if rollback != nil {
		v.Rollback = fromMicros(*rollback)
	}
	return v, err
}
