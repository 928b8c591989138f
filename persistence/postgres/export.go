package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const sentRecordsSQL = `
SELECT CASE WHEN m.message_type = 'commit' THEN 'commit' ELSE 'message' END, '', m.id, m.convo_id, m.sender_did, '', '', coalesce(m.catbird_embed_uri, ''),
	coalesce(m.seq, 0), m.created_at, nullif(m.expires_at, ` + tombstoneExpiry + `), m.ciphertext
FROM (
	SELECT m.*, sum(octet_length(m.ciphertext)) OVER (ORDER BY coalesce(m.seq, 0), m.id COLLATE "C" ROWS UNBOUNDED PRECEDING EXCLUDE CURRENT ROW) AS before
	FROM ` + sentRows + ` m WHERE coalesce(m.seq, 0) > @from OR m.id COLLATE "C" > @after
) m WHERE coalesce(m.before, 0) < @bytes ORDER BY coalesce(m.seq, 0), m.id COLLATE "C" LIMIT @limit`

// SentRecords returns a page of the rows that a member has sent.
func (s *Store) SentRecords(ctx context.Context, r persistence.SentRange, afterID string, limit, maxBytes int) ([]persistence.Record, error) {
	args := sentRangeArgs(r)
	args["after"], args["limit"], args["bytes"] = afterID, limit, maxBytes
	return s.readRecords(ctx, sentRecordsSQL, args)
}

func (s *Store) readRecords(ctx context.Context, sql string, args pgx.NamedArgs) (records []persistence.Record, err error) {
	err = s.queryRows(ctx, s.main, "read an account's records", sql, []any{args}, func() { records = nil }, func(rows pgx.Rows) error {
		var r persistence.Record
		err := rows.Scan(&r.Kind, &r.Key, &r.ID, &r.Convo, &r.DID, &r.Other, &r.Device, &r.Text, &r.Number, (*utcTime)(&r.Since), (*utcTime)(&r.Until), &r.Data)
		records = append(records, r)
		return err
	})
	return records, err
}
