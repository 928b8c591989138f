package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// jobIsDue is also true for j, a row of catbird_jobs, if the clock has gone back by more than the interval.
	jobIsDue = `(j.ran_at <= now() - @interval::interval OR j.ran_at > now() + @interval::interval)`

	takeTurnSQL = `
INSERT INTO catbird_jobs AS j (name, ran_at) VALUES (@job, now())
ON CONFLICT (name) DO UPDATE SET ran_at = now() WHERE ` + jobIsDue + ` RETURNING true`

	jobPositionSQL = `SELECT position, ` + jobIsDue + ` FROM catbird_jobs j WHERE name = @job`

	saveJobSQL = `
INSERT INTO catbird_jobs (name, ran_at, position) VALUES (@job, now(), @position)
ON CONFLICT (name) DO UPDATE SET ran_at = now(), position = excluded.position`
)

// TakeTurn reports whether the caller should run a job.
func (s *Store) TakeTurn(ctx context.Context, job string, interval time.Duration) (bool, error) {
	taken, err := selectAll[struct{ Taken bool }](ctx, s, "take a turn", changes, takeTurnSQL, pgx.NamedArgs{"job": job, "interval": interval})
	return len(taken) > 0, err
}

// resume runs the next part of a job that goes through a whole table, unless a node has done so within
// the interval of sweeps. If part is not done, the next call repeats it.
func (c *cleanup) resume(job string, part func(from string) (next string, done bool, err error)) error {
	from, due := "", true
	err := c.sendWithRetry("read the position of a job", func(b *pgx.Batch) {
		b.Queue(jobPositionSQL, pgx.NamedArgs{"job": job, "interval": c.retention.SweepInterval}).
			Query(eachRow(func(rows pgx.Rows) error { return rows.Scan(&from, &due) }))
	})
	if err != nil || !due {
		return err
	}
	next, done, err := part(from)
	if err != nil || !done {
		return err
	}
	return c.sendWithRetry("save the position of a job", func(b *pgx.Batch) { b.Queue(saveJobSQL, pgx.NamedArgs{"job": job, "position": next}) })
}
