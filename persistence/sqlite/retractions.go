package sqlite

import (
	"time"

	"catbird/persistence"
)

var markRetracted = `UPDATE members AS m SET catbird_retracted_at = ?4 FROM conversations c
	WHERE c.id = ?1 AND m.convo_id = ?1 AND NOT ` + memberAsked + `
	AND (m.left_at IS NULL OR m.left_at > ?5 AND m.catbird_declined IS NOT TRUE AND NOT EXISTS (
		SELECT 1 FROM catbird_blocks b WHERE b.account = ` + accountOf("m.member_did") + ` AND b.blocked = ` + accountOf("?6") + `))
	AND EXISTS (
		SELECT 1 FROM messages g WHERE g.id IN (SELECT value FROM json_each(?3))
			AND g.catbird_silent IS NULL AND g.sender_did <> m.member_did AND +g.seq > coalesce(m.catbird_joined_seq, 0)
			AND (m.left_at IS NULL OR +g.seq <= m.catbird_left_seq)
			AND (NOT ` + memberMuted + ` OR +g.created_at <= m.catbird_muted_at
				OR m.member_did IN (SELECT value FROM json_each(?2)) AND ` + exceptsMentions + `))`

// retract marks the members whose notification may show one of rows. It must run before the rows become tombstones,
// because it ignores silent rows, and tombstones are silent.
func retract(c *conn, d persistence.Deletion, rows []persistence.Erasable) error {
	if !d.Retract {
		return nil
	}
	ids := make([]string, len(rows))
	for i, row := range rows {
		ids[i] = row.ID
	}
	now := time.Now()
	_, err := c.exec(markRetracted, d.Convo, jsonList(d.Mentioned), jsonList(ids), micros(now), micros(now.Add(-persistence.RetractAfterLeaving)), d.Caller)
	return err
}
