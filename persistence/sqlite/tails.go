package sqlite

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	selectPushedMessage = `SELECT coalesce(g.sender_did, ''), c.catbird_protected IS TRUE,
		(SELECT max(n.created_at) FROM catbird_notices n WHERE n.convo_id = ?1 AND n.kind = 'timer')
		FROM conversations c CROSS JOIN messages g ON g.convo_id = c.id AND g.seq = ?2
		WHERE c.id = ?1 AND c.catbird_seq <= ?2 + ?3 AND ` + notifiable

	selectTailEntries = `SELECT coalesce(sender_did, ''), message_type, epoch, seq, iif(length(ciphertext) <= ?3, ciphertext, NULL), created_at
		FROM messages WHERE convo_id = ?1 AND `

	// isHandshake recognizes a proposal by its expiry.
	isHandshake = `(+message_type = 'commit' OR +expires_at = ?4)`

	selectTail = `SELECT * FROM (` + selectTailEntries + `seq < ?2 AND seq >= ?2 - ?5 AND ` + isHandshake + ` ORDER BY seq DESC LIMIT ?6)
		UNION ALL
		SELECT * FROM (` + selectTailEntries + `seq >= ?2 AND (+seq = ?2 OR ` + isHandshake + `
			OR +sender_did = ?7 AND catbird_silent AND coalesce(+expires_at > ` + nowMicros + `, true)) ORDER BY seq LIMIT ?8)
		ORDER BY seq`
)

// Tails returns the entries that the pushes of messages carry.
func (s *Store) Tails(ctx context.Context, messages []persistence.Shown) ([]persistence.Tail, error) {
	tails := make([]persistence.Tail, len(messages))
	err := s.snapshot(ctx, "read the entries of pushes", func(c *conn) (err error) {
		for i, m := range messages {
			if tails[i], err = readTail(c, m); err != nil {
				return err
			}
		}
		return nil
	})
	return tails, err
}

func readTail(c *conn, pushed persistence.Shown) (t persistence.Tail, err error) {
	var sender string
	found, err := c.row(selectPushedMessage, pushed.Convo, pushed.Seq, persistence.RecentMessagesDepth).found(&sender, &t.Protected, (*storedTime)(&t.TimerAt))
	if err != nil || !found {
		return t, err
	}
	t.Entries, err = selectAll(c, func(m *persistence.Message) []any {
		return []any{&m.Sender, &m.Kind, &m.Epoch, &m.Seq, &m.Ciphertext, (*storedTime)(&m.CreatedAt)}
	}, selectTail, pushed.Convo, pushed.Seq, persistence.TailBytes, micros(conversation.ExpiresWithCommit),
		persistence.TailDepth, persistence.TailBefore, sender, persistence.TailFrom)
	return t, err
}
