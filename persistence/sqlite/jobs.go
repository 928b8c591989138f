package sqlite

import (
	"time"
)

// readJob returns where a job continues, and whether it is due. That includes a clock that has gone back.
func readJob(c *conn, job string, interval time.Duration) (position string, due bool, err error) {
	var ranAt time.Time
	_, err = c.row(`SELECT position, ran_at FROM catbird_jobs WHERE name = ?1`, job).found(&position, (*storedTime)(&ranAt))
	return position, time.Since(ranAt).Abs() >= interval, err
}

func saveJob(c *conn, job, position string) error {
	_, err := c.exec(`REPLACE INTO catbird_jobs (name, ran_at, position) VALUES (?1, ?2, ?3)`, job, micros(time.Now()), position)
	return err
}
