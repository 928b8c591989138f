package sqlstore

import (
	"context"
	"time"

	"catbird/persistence"
)

// TakeTurn reports whether the caller should run a job. A job is also due if the clock has gone back by more than the interval.
func (s *Store) TakeTurn(ctx context.Context, job string, interval time.Duration) (bool, error) {
	taken, err := s.count(ctx, "take a turn", Change, `
		INSERT INTO catbird_jobs AS j (name, ran_at, position) VALUES (@job, now(), '')
		ON CONFLICT (name) DO UPDATE SET ran_at = now() WHERE j.ran_at <= now() - @interval OR j.ran_at > now() + @interval`,
		Args{"job": job, "interval": interval})
	return taken > 0, err
}

// Versions returns the versions of what nodes keep in memory. It orders the subscriptions, so that it reads their index
// and not a table full of deleted rows.
func (s *Store) Versions(ctx context.Context) (persistence.Versions, error) {
	return s.one[persistence.Versions](ctx, "read the versions", Read, `
		SELECT coalesce((SELECT version FROM catbird_versions WHERE name = 'catbird_bans'), 0),
			coalesce((SELECT version FROM catbird_versions WHERE name = 'catbird_decisions'), 0),
			(SELECT began_at FROM catbird_rollback WHERE node = ''), (SELECT set_at FROM catbird_rollout),
			(SELECT account FROM catbird_push_subscriptions ORDER BY account LIMIT 1) IS NOT NULL`, nil)
}
