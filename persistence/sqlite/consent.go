package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
)

// Accept records that a member consents to a conversation.
func (s *Store) Accept(ctx context.Context, convo, caller string) error {
	return s.write(ctx, "accept conversation", func(c *conn) error {
		if err := checkActive(c, convo, caller); err != nil {
			return err
		}
		if err := checkVisible(c, convo, caller, notMember); err != nil {
			return err
		}
		if err := settleCreator(c, convo); err != nil { // an earlier acceptance comes first
			return err
		}
		if _, err := c.exec(`UPDATE members SET catbird_invited = 0 WHERE convo_id = ?1 AND member_did = ?2`, convo, caller); err != nil {
			return err
		}
		return settleCreator(c, convo)
	})
}

// settleCreator passes the creator's role to the earliest member who has accepted, unless such a
// member has it.
func settleCreator(c *conn, convo string) error {
	var heir string
	found, err := c.row(`
		SELECT member_did FROM members WHERE convo_id = ?1 AND left_at IS NULL AND NOT catbird_invited
			AND NOT EXISTS (SELECT 1 FROM conversations c JOIN members m ON m.convo_id = c.id AND m.member_did = c.creator_did
				WHERE c.id = ?1 AND m.left_at IS NULL AND NOT m.catbird_invited)
		ORDER BY joined_at, member_did LIMIT 1`, convo).found(&heir)
	if err != nil || !found {
		return err
	}
	return changeCreator(c, convo, heir)
}

// LoadConsent reads who has not accepted a conversation.
func (s *Store) LoadConsent(ctx context.Context, convo string) (consent conversation.Consent, err error) {
	err = s.snapshot(ctx, "read consent", func(c *conn) error {
		consent, err = loadConsent(c, convo)
		return err
	})
	return consent, err
}

func loadConsent(c *conn, convo string) (consent conversation.Consent, err error) {
	if err := c.row(`SELECT creator_did FROM conversations WHERE id = ?1`, convo).scan(&consent.Creator); err != nil {
		return consent, err
	}
	consent.Invitees, err = selectAll(c, oneField[string],
		`SELECT member_did FROM members WHERE convo_id = ?1 AND left_at IS NULL AND catbird_invited`, convo)
	if err != nil {
		return consent, err
	}
	now := time.Now()
	consent.Idle, err = selectAll(c, oneField[string], `
		SELECT member_did FROM (
			SELECT member_did, joined_at, (SELECT coalesce(max(last_seen_at), ?3) FROM catbird_devices WHERE did = m.member_did) AS seen
			FROM members m WHERE convo_id = ?1 AND left_at IS NULL
		) WHERE seen <= ?2 ORDER BY seen DESC, joined_at, member_did`,
		convo, micros(now.Add(-conversation.IdleAfter)), micros(now.Add(-conversation.AbsentAfter)))
	if err != nil {
		return consent, err
	}
	consent.Absent, err = selectAll(c, oneField[string], `
		SELECT value FROM json_each(?1) WHERE (SELECT max(at) FROM (
			SELECT last_seen_at AS at FROM catbird_devices WHERE did = value
			UNION ALL SELECT number FROM catbird_removed_devices WHERE account = `+accountOf("value")+` AND did = value
		)) <= ?2`,
		jsonList(consent.Idle), micros(now.Add(-conversation.AbsentAfter)))
	return consent, err
}

// Accepted reports whether a current or former member has accepted its latest membership.
func (s *Store) Accepted(ctx context.Context, convo, caller string) (accepted bool, err error) {
	err = s.query(ctx, "read consent", func(c *conn) error {
		var member bool
		found, err := c.row(`
			SELECT m.member_did IS NOT NULL, coalesce(NOT iif(m.left_at IS NULL, m.catbird_invited, m.catbird_declined), 0)
			FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = ?2 WHERE c.id = ?1`, convo, caller).found(&member, &accepted)
		return membershipError(found, member, err)
	})
	return accepted, err
}

// acceptBySending records the consent of members who have sent a message since they were added.
func acceptBySending(c *conn, wb *conversation.WriteBatch) error {
	for i := range wb.Rows {
		if r := &wb.Rows[i]; r.Kind == conversation.KindApp {
			_, err := c.exec(`UPDATE members SET catbird_invited = 0
				WHERE convo_id = ?1 AND member_did = ?2 AND catbird_invited AND catbird_joined_seq < ?3`, wb.Convo, r.Sender, r.Seq)
			if err != nil {
				return err
			}
		}
	}
	return nil
}
