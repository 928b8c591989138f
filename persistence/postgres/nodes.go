package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// SaveNodeReport replaces the report of a session that has not ended.
func (s *Store) SaveNodeReport(ctx context.Context, session, report string) error {
	return s.pipeline(ctx, s.main, "save the node's report", changes, func(b *pgx.Batch) {
		b.Queue(`UPDATE catbird_sessions SET report = $2 WHERE id = $1 AND NOT ended`, session, report)
	})
}

const nodeRecordsSQL = `
SELECT id, node, address, ttl_ms, counter, ended, coalesce(extract(epoch FROM now() - ended_at) * 1000, 0)::bigint, coalesce(report, '')
FROM (SELECT *, row_number() OVER (PARTITION BY node ORDER BY started_at DESC, id DESC) AS position FROM catbird_sessions) numbered
WHERE address <> '' AND (position = 1 OR position <= 11 AND (NOT ended OR ended_at > now() - interval '1 hour'))
ORDER BY started_at, id`

// NodeRecords returns the latest sessions of each node that has an address, the oldest first.
func (s *Store) NodeRecords(ctx context.Context) ([]persistence.NodeRecord, error) {
	var out []persistence.NodeRecord
	err := s.queryRows(ctx, s.main, "list the nodes", nodeRecordsSQL, nil, func() { out = nil }, func(rows pgx.Rows) error {
		var r persistence.NodeRecord
		var ttl, ago int64
		if err := rows.Scan(&r.ID, &r.Node, &r.Address, &ttl, &r.Counter, &r.Ended, &ago, &r.Report); err != nil {
			return err
		}
		r.TTL, r.EndedAgo = time.Duration(ttl)*time.Millisecond, time.Duration(ago)*time.Millisecond
		out = append(out, r)
		return nil
	})
	return out, err
}

// ForgetNode deletes the reports of a node's ended sessions.
func (s *Store) ForgetNode(ctx context.Context, node string) error {
	return s.pipeline(ctx, s.main, "forget a node", changes, func(b *pgx.Batch) {
		b.Queue(`UPDATE catbird_sessions SET report = NULL WHERE node = $1 AND ended`, node)
	})
}
