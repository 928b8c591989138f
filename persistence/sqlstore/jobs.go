package sqlstore

import (
	"context"
	"time"
)

// TakeTurn reports whether the caller should run a job. A job is also due if the clock has gone back by more than the interval.
func (s *Store) TakeTurn(ctx context.Context, job string, interval time.Duration) (bool, error) {
	taken, err := s.count(ctx, "take a turn", Change, `
		INSERT INTO catbird_jobs AS j (name, ran_at, position) VALUES (@job, now(), '')
		ON CONFLICT (name) DO UPDATE SET ran_at = now() WHERE j.ran_at <= now() - @interval OR j.ran_at > now() + @interval`,
		Args{"job": job, "interval": interval})
	return taken > 0, err
}
