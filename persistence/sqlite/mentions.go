package sqlite

import (
	"context"

	"catbird/persistence"
)

// exceptsMentions is true if m, a row of members, has muted c, its conversation, except for mentions.
const exceptsMentions = `coalesce(m.catbird_muted * coalesce(m.catbird_except_mentions, 0), CASE WHEN c.catbird_replaces <> '' THEN (
	WITH RECURSIVE earlier (id, excepted, depth) AS (
		SELECT c.id, NULL, 0
		UNION ALL
		SELECT s.catbird_replaces, (SELECT o.catbird_muted * coalesce(o.catbird_except_mentions, 0) FROM members o
			WHERE o.convo_id = s.catbird_replaces AND o.member_did = m.member_did), earlier.depth + 1
		FROM earlier JOIN conversations s ON s.id = earlier.id WHERE earlier.excepted IS NULL AND earlier.depth < 8)
	SELECT excepted FROM earlier WHERE excepted IS NOT NULL) END, 0)`

var selectMentioned = `
	SELECT ` + shownUnread + ` FROM members m CROSS JOIN conversations c ON c.id = m.convo_id
	WHERE m.member_did = ?1 AND m.convo_id = ?2 AND m.left_at IS NULL AND ` + exceptsMentions + ` AND NOT ` + memberAsked + `
		AND ?3 > max(coalesce(` + readSeq + `, 0), coalesce(m.catbird_joined_seq, 0))
		AND EXISTS (SELECT 1 FROM messages g WHERE g.convo_id = c.id AND g.seq = ?3 AND g.sender_did <> ?1 AND ` + notifiable + `
			AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = m.user_did AND b.blocked = ` + accountOf("g.sender_did") + `))`

// Mentioned returns the mentions that pass a mute.
func (s *Store) Mentioned(ctx context.Context, mentions []persistence.Mention) (out []persistence.Mention, err error) {
	err = s.snapshot(ctx, "read mentioned members", func(c *conn) error {
		for _, m := range mentions {
			found, err := c.row(selectMentioned, m.DID, m.Convo, m.Seq).found(&m.Unread)
			if err != nil {
				return err
			}
			if found && m.Unread > 0 {
				out = append(out, m)
			}
		}
		return nil
	})
	return out, err
}
