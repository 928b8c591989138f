package sqlite

import (
	"context"
	"time"

	"catbird/persistence"
)

// SaveNodeReport replaces the report of a session that has not ended.
func (s *Store) SaveNodeReport(ctx context.Context, session, report string) error {
	return s.write(ctx, "save the node's report", func(c *conn) error {
		_, err := c.exec(`UPDATE catbird_sessions SET report = ?2 WHERE id = ?1 AND ended = 0`, session, report)
		return err
	})
}

const nodeRecords = `SELECT id, node, address, ttl_ms * 1000000, counter, ended, coalesce(?1 - ended_at, 0) * 1000, coalesce(report, '')
	FROM (SELECT *, row_number() OVER (PARTITION BY node ORDER BY started_at DESC, id DESC) AS position FROM catbird_sessions)
	WHERE address <> '' AND (position = 1 OR position <= 11 AND (ended = 0 OR ended_at > ?1 - 3600000000))
	ORDER BY started_at, id`

// NodeRecords returns the latest sessions of each node that has an address, the oldest first.
func (s *Store) NodeRecords(ctx context.Context) ([]persistence.NodeRecord, error) {
	return queryAll(ctx, s, "list the nodes", func(r *persistence.NodeRecord) []any {
		return []any{&r.ID, &r.Node, &r.Address, &r.TTL, &r.Counter, &r.Ended, &r.EndedAgo, &r.Report}
	}, nodeRecords, micros(time.Now()))
}

// ForgetNode deletes the reports of a node's ended sessions.
func (s *Store) ForgetNode(ctx context.Context, node string) error {
	return s.write(ctx, "forget a node", func(c *conn) error {
		_, err := c.exec(`UPDATE catbird_sessions SET report = NULL WHERE node = ?1 AND ended = 1`, node)
		return err
	})
}
