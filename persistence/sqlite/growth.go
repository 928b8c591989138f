package sqlite

import (
	"context"
	"time"

	"catbird/persistence"
)

// selectGrowth samples rows at equal distances, because no index orders the log by age.
const selectGrowth = `
	WITH RECURSIVE bounds (first, last) AS (SELECT (SELECT min(catbird_no) FROM messages), (SELECT max(catbird_no) FROM messages)),
	sample (n, step) AS (
		SELECT last, (last - first) / ?1 + 1 FROM bounds UNION ALL SELECT n - step, step FROM sample, bounds WHERE n - step >= first)
	SELECT (SELECT page_count * page_size FROM pragma_page_count, pragma_page_size),
		coalesce(sum((length(ciphertext) + ?2) * step), 0), coalesce(?3 - min(created_at), 0)
	FROM sample CROSS JOIN messages ON catbird_no = n WHERE message_type = 'app' AND created_at > ?3 - ?4`

// Growth returns the size of the database, and estimates how fast it grows.
func (s *Store) Growth(ctx context.Context) (persistence.Growth, error) {
	var size, recent, period int64
	err := s.query(ctx, "estimate the growth", func(c *conn) error {
		return c.row(selectGrowth, persistence.GrowthSample, persistence.EntryOverhead, micros(time.Now()), persistence.GrowthWindow.Microseconds()).
			scan(&size, &recent, &period)
	})
	return persistence.NewGrowth(size, recent, time.Duration(period)*time.Microsecond), err
}
