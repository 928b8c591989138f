package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// versionsSQL orders the subscriptions, so that it reads their index and not a table full of deleted rows.
const versionsSQL = `
SELECT coalesce((SELECT version FROM catbird_versions WHERE name = 'catbird_bans'), 0),
	coalesce((SELECT version FROM catbird_versions WHERE name = 'catbird_decisions'), 0),
	(SELECT began_at FROM catbird_rollback WHERE node = ''),
	(SELECT account FROM catbird_push_subscriptions ORDER BY account LIMIT 1) IS NOT NULL`

// Versions returns the versions of what nodes keep in memory.
func (s *Store) Versions(ctx context.Context) (v persistence.Versions, err error) {
	var rollback *time.Time
	err = s.queryRow(ctx, s.main, "read the versions", reads, versionsSQL, nil, func(row pgx.Row) error {
		return row.Scan(&v.Bans, &v.Decisions, &rollback, &v.PushSubscribed)
	})
	if rollback != nil {
		v.Rollback = *rollback
	}
	return v, err
}
