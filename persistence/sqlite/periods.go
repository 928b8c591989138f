package sqlite

import (
	"catbird/conversation"
	"catbird/persistence"
)

// A member's row describes its latest period of membership. When a former member is added again,
// the trigger catbird_keep_period copies that period to catbird_periods.

// insertPeriods stores the periods that the trigger cannot see, because the member left and joined
// again in one batch. It must run before the member's row changes.
func insertPeriods(c *conn, wb *conversation.WriteBatch) error {
	for _, m := range wb.Superseded {
		_, err := c.exec(`
			INSERT INTO catbird_periods (convo_id, member_did, from_seq, to_seq)
			VALUES (?1, ?2, iif(?3, ?4, coalesce((SELECT catbird_joined_seq FROM members WHERE convo_id = ?1 AND member_did = ?2), 0)), ?5)`,
			wb.Convo, m.DID, m.Joined, m.JoinedSeq, m.LeftSeq)
		if err != nil {
			return err
		}
	}
	return nil
}

// readPeriods returns the caller's earlier periods that end at or after seq, and its latest one.
func readPeriods(c *conn, convo, caller string, a access, seq int64) ([]persistence.Period, error) {
	periods, err := selectAll(c, func(p *persistence.Period) []any { return []any{&p.From, &p.To} },
		`SELECT from_seq, to_seq FROM catbird_periods WHERE convo_id = ?1 AND member_did = ?2 AND to_seq >= ?3 ORDER BY from_seq`, convo, caller, seq)
	return append(periods, persistence.Period{From: a.first, To: a.last, Open: a.active}), err
}
