package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const sentRecords = `SELECT iif(message_type = 'commit', 'commit', 'message'), '', id, convo_id, sender_did, '', '', coalesce(catbird_embed_uri, ''),
		seq, created_at, nullif(expires_at, 0), ciphertext
	FROM messages WHERE ` + inSentRange + ` AND (seq > @from OR +id > @after) ORDER BY seq LIMIT @limit`

// SentRecords returns a page of the rows that a member has sent.
func (s *Store) SentRecords(ctx context.Context, r persistence.SentRange, afterID string, limit, maxBytes int) ([]persistence.Record, error) {
	return s.readRecords(ctx, maxBytes, sentRecords, sentRangeArgs(r, sql.Named("after", afterID), sql.Named("limit", limit))...)
}

// readRecords stops with the record that reaches maxBytes, unless that is 0.
func (s *Store) readRecords(ctx context.Context, maxBytes int, text string, args ...any) (records []persistence.Record, err error) {
	size := 0
	err = s.query(ctx, "read an account's records", func(c *conn) error {
		return c.eachRow(func(rows *sql.Rows) error {
			var r persistence.Record
			if err := rows.Scan(&r.Kind, &r.Key, &r.ID, &r.Convo, &r.DID, &r.Other, &r.Device, &r.Text, &r.Number, (*storedTime)(&r.Since), (*storedTime)(&r.Until), &r.Data); err != nil {
				return err
			}
			records = append(records, r)
			if size += len(r.Data); maxBytes > 0 && size >= maxBytes {
				return errStop
			}
			return nil
		}, text, args...)
	})
	return records, err
}
