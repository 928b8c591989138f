package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	// inSentRange selects the rows of a [persistence.SentRange].
	inSentRange = `convo_id = @convo AND seq >= @from AND seq < @to AND sender_did = @sender`

	sentMessages = `SELECT ` + erasableColumns + `, substr(ciphertext, 1, @prefix) FROM messages
		WHERE ` + inSentRange + ` AND message_type = 'app' AND expires_at IS NOT 0`
	anonymizeTombstones = `UPDATE messages SET sender_did = '', catbird_report_tag = NULL WHERE ` + inSentRange + ` AND +expires_at = 0`
)

func sentRangeArgs(r persistence.SentRange, more ...any) []any {
	return append(more, sql.Named("convo", r.Convo), sql.Named("sender", r.Sender), sql.Named("from", r.From), sql.Named("to", r.To))
}

// EraseMessages turns a member's messages into tombstones without a sender.
func (s *Store) EraseMessages(ctx context.Context, r persistence.SentRange) error {
	return s.write(ctx, "erase messages", func(c *conn) error {
		rows, err := selectAll(c, erasableFields, sentMessages, sentRangeArgs(r, sql.Named("prefix", persistence.PrefixSize))...)
		if rows = persistence.WithoutProposals(rows); err == nil && len(rows) > 0 {
			err = erase(c, r.Convo, rows)
		}
		if err == nil {
			_, err = c.exec(anonymizeTombstones, sentRangeArgs(r)...)
		}
		return err
	})
}

// execAll runs statements with the same named arguments, and returns the most rows that one has changed.
func execAll(c *conn, statements []string, args ...any) (most int64, err error) {
	for _, text := range statements {
		n, err := c.exec(text, args...)
		if err != nil {
			return 0, err
		}
		most = max(most, n)
	}
	return most, nil
}
