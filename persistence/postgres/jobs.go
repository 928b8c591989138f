package postgres

import (
	"github.com/jackc/pgx/v5"
)

const (
	// jobIsDue is also true for j, a row of catbird_jobs, if the clock has gone back by more than the interval.
	jobIsDue = `(j.ran_at <= now() - @interval::interval OR j.ran_at > now() + @interval::interval)`

	jobPositionSQL = `SELECT position, ` + jobIsDue + ` FROM catbird_jobs j WHERE name = @job`

	saveJobSQL = `
INSERT INTO catbird_jobs (name, ran_at, position) VALUES (@job, now(), @position)
ON CONFLICT (name) DO UPDATE SET ran_at = now(), position = excluded.position`
)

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
