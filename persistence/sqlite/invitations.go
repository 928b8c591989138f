package sqlite

import "catbird/conversation"

// selectExceeded applies [conversation.InvitationLimits] before the DIDs ?2 are added to the
// conversation ?1 by the account ?3. It returns the argument of the error, or no row.
var selectExceeded = `
	WITH joining AS MATERIALIZED (
		-- An invitation is fresh unless it carries a member of the predecessor over.
		SELECT j.value AS did, EXISTS (SELECT 1 FROM members m WHERE m.convo_id = ?1 AND m.member_did = j.value)
			OR NOT EXISTS (SELECT 1 FROM conversations c JOIN members m ON m.convo_id = c.catbird_replaces
				WHERE c.id = ?1 AND m.member_did = j.value AND m.left_at IS NULL) AS fresh
		FROM json_each(?2) j
	), added AS MATERIALIZED (
		SELECT ` + accountOf("j.did") + ` AS invitee, count(*) AS n, max(j.fresh) AS fresh FROM joining j
		WHERE j.fresh OR NOT ` + inheritsConsent("?1", "j.did") + ` GROUP BY 1
	), counted AS (
		SELECT a.*, count(*) FILTER (WHERE i.inviter = ?3) AS pair, count(*) FILTER (WHERE i.inviter = ?3 AND i.ended) AS ended,
			count(*) FILTER (WHERE NOT i.ended
				AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = i.invitee AND b.blocked = i.inviter)) AS pending
		FROM added a LEFT JOIN catbird_invitations i ON i.invitee = a.invitee AND +i.created_at > ?4 GROUP BY a.invitee
	)
	SELECT '' WHERE (SELECT max(fresh) FROM added)
		AND (SELECT sum(n) FROM added) + (SELECT count(*) FROM catbird_invitations WHERE inviter = ?3 AND created_at > ?4) > ?5
	UNION ALL
	SELECT invitee FROM counted WHERE pair + n > ?6 OR fresh AND (ended >= ?7 OR pending + n > ?9 OR pending >= ?8 AND pair - ended + n > 1)
	ORDER BY 1 LIMIT 1`

// checkInvitations returns InvitationLimit if the batch exceeds its limits.
func checkInvitations(c *conn, wb *conversation.WriteBatch) error {
	l, invitations := wb.InvitationLimits, wb.Invitations()
	if l == nil || len(invitations) == 0 {
		return nil
	}
	dids := make([]string, len(invitations))
	for i := range invitations {
		dids[i] = invitations[i].DID
	}
	var invitee string
	exceeded, err := c.row(selectExceeded, wb.Convo, jsonList(dids), conversation.Account(invitations[0].AddedBy),
		micros(wb.At.Add(-conversation.InvitationWindow)), l.Inviter, l.Pair, l.Ended, l.Crowded, l.Invitee).found(&invitee)
	if exceeded {
		return conversation.NewInvitationLimitError(invitee)
	}
	return err
}

var insertInvitation = `
	INSERT INTO catbird_invitations (invitee, convo_id, member_did, joined_seq, inviter, ended, created_at)
	SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7 WHERE NOT ` + inheritsConsent("?2", "?3") + ` ON CONFLICT DO NOTHING`

// insertInvitations records the invitations of a batch whose members are written. A trigger deletes
// a record when the member accepts.
func insertInvitations(c *conn, wb *conversation.WriteBatch) error {
	for _, m := range wb.Invitations() {
		_, err := c.exec(insertInvitation, conversation.Account(m.DID), wb.Convo, m.DID, m.JoinedSeq, conversation.Account(m.AddedBy), m.Left, micros(m.At))
		if err != nil {
			return err
		}
	}
	return nil
}
