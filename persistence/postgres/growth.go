package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// growthSQL samples pages, because no index orders the log by age.
const growthSQL = `
SELECT pg_database_size(current_database()), (m.bytes / s.share)::bigint, m.period
FROM (SELECT least(1, $1::float8 * current_setting('block_size')::int / greatest(pg_relation_size('messages'), 1)) AS share) s,
LATERAL (
	SELECT coalesce(sum(octet_length(ciphertext) + $2::int), 0) AS bytes, coalesce(now() - min(created_at), '0') AS period
	FROM messages TABLESAMPLE SYSTEM (100 * s.share) WHERE message_type = 'app' AND created_at > now() - $3::interval
) m`

// Growth returns the size of the database, and estimates how fast it grows.
func (s *Store) Growth(ctx context.Context) (persistence.Growth, error) {
	var size, recent int64
	var period time.Duration
	args := []any{persistence.GrowthSample, persistence.EntryOverhead, persistence.GrowthWindow}
	err := s.queryRow(ctx, s.main, "estimate the growth", reads, growthSQL, args, func(row pgx.Row) error { return row.Scan(&size, &recent, &period) })
	return persistence.NewGrowth(size, recent, period), err
}
