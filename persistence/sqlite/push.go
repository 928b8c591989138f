package sqlite

import (
	"context"
	"time"

	"catbird/persistence"
)

// recentMessages reads the logs of only those conversations that have a message since ?3. Their IDs
// are above ?1 and up to ?2.
const recentMessages = `
	WITH newest AS MATERIALIZED (
		SELECT m.catbird_no, m.convo_id, m.sender_did, m.seq FROM conversations c CROSS JOIN messages m ON m.catbird_no = (
			SELECT g.catbird_no FROM messages g WHERE g.convo_id = c.id AND ` + notifiable + ` ORDER BY g.seq DESC LIMIT 1)
		WHERE c.id > ?1 AND c.id <= ?2 AND c.catbird_last_message_at >= ?3)
	SELECT m.convo_id, m.sender_did, m.seq, m.created_at FROM newest n CROSS JOIN messages m ON m.catbird_no IN (n.catbird_no, (
		SELECT g.catbird_no FROM messages g WHERE g.convo_id = n.convo_id AND ` + notifiable + ` AND g.sender_did <> n.sender_did
			AND g.seq < n.seq AND g.seq >= n.seq - ?4 ORDER BY g.seq DESC LIMIT 1))
	WHERE m.created_at >= ?3 AND m.sender_did IS NOT NULL`

// RecentMessages returns the newest messages of one page of conversations.
func (s *Store) RecentMessages(ctx context.Context, since time.Time, after string, limit int) (found []persistence.RecentMessage, next string, err error) {
	err = s.query(ctx, "read recent messages", func(c *conn) error {
		err := c.row(`SELECT coalesce(max(id), '') FROM (SELECT id FROM conversations WHERE id > ?1 ORDER BY id LIMIT ?2)`, after, limit).scan(&next)
		if err != nil {
			return err
		}
		found, err = selectAll(c, func(m *persistence.RecentMessage) []any {
			return []any{&m.Convo, &m.Sender, &m.Seq, (*storedTime)(&m.At)}
		}, recentMessages, after, next, micros(since), persistence.RecentMessagesDepth)
		return err
	})
	if err != nil {
		return nil, "", err
	}
	return found, next, nil
}
