package sqlite

import "catbird/persistence"

const (
	selectUnplaced = `SELECT m.member_did, ` + memberUnread + ` AS unread, c.catbird_seq FROM conversations c JOIN members m ON m.convo_id = c.id
		WHERE c.id = ?1 AND m.left_at IS NULL AND CASE WHEN ` + readSeq + ` IS NULL THEN unread > 0 END`

	selectCountedPage = `SELECT seq, coalesce(sender_did, '') FROM messages
		WHERE convo_id = ?1 AND seq < ?2 AND message_type = 'app' AND catbird_silent IS NULL ORDER BY seq DESC LIMIT ?3`

	placeMember = `UPDATE members SET catbird_read_count = catbird_read, catbird_read_seq = ?3 WHERE convo_id = ?1 AND member_did = ?2`
)

// findPositions stores the read positions that members lack.
func findPositions(c *conn, convo string) error {
	members, err := selectAll(c, func(m *persistence.Unplaced) []any { return []any{&m.DID, &m.Unread, &m.LastSeq} }, selectUnplaced, convo)
	if err != nil {
		return err
	}
	positions := map[string]int64{}
	err = persistence.FindPositions(members, func(before int64) ([]persistence.Counted, error) {
		return selectAll(c, func(g *persistence.Counted) []any { return []any{&g.Seq, &g.Sender} }, selectCountedPage, convo, before, persistence.PositionPage)
	}, func(m persistence.Unplaced, seq int64) { positions[m.DID] = seq })
	if err != nil {
		return err
	}
	for did, seq := range positions {
		if _, err := c.exec(placeMember, convo, did, seq); err != nil {
			return err
		}
	}
	return nil
}
