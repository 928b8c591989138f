package sqlite

import (
	"context"
	"database/sql"
	"time"
)

// Archive sets when a member has archived a conversation.
func (s *Store) Archive(ctx context.Context, convo, caller string, at time.Time) error {
	return s.write(ctx, "archive a conversation", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		_, err := c.exec(`UPDATE members SET catbird_archived_at = ?3 WHERE convo_id = ?1 AND member_did = ?2`,
			convo, caller, sql.NullInt64{Int64: micros(at), Valid: !at.IsZero()})
		return err
	})
}
