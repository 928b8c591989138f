package postgres

import (
	"github.com/jackc/pgx/v5"

	"catbird/conversation"
)

// lockInviterSQL serializes the invitations of one account across all nodes. Concurrent invitations
// by different accounts do not see each other, so they can exceed the invitee's limit slightly.
const lockInviterSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird invitations by ' || $1, 0))`

// checkInvitationsSQL applies [conversation.InvitationLimits] to the members that a batch has added.
// IS TRUE keeps the planner from using the index on created_at, which would read every recent invitation for each invitee.
const checkInvitationsSQL = `
WITH added AS MATERIALIZED (
	-- An invitation is fresh unless it carries a member of the predecessor over.
	SELECT split_part(j.did, '#', 1) AS invitee, count(*) AS n,
		bool_or(c.catbird_replaces IS NULL OR catbird_has_accepted(c.catbird_replaces, j.did) IS NULL
			OR EXISTS (SELECT FROM catbird_periods p WHERE p.convo_id = c.id AND p.member_did = j.did OFFSET 0)) AS fresh
	FROM conversations c CROSS JOIN unnest(@dids::text[]) j (did)
	WHERE c.id = @convo AND ` + convoWritten + ` AND (c.catbird_replaces IS NULL OR NOT catbird_inherits_consent(c.id, j.did))
	GROUP BY 1
), exceeded AS MATERIALIZED (
	SELECT '' AS invitee FROM added HAVING bool_or(fresh) AND sum(n) + (
		SELECT count(*) FROM catbird_invitations i WHERE i.inviter = @inviter AND i.created_at > @since) > @max_inviter::bigint
	UNION ALL
	SELECT a.invitee FROM added a CROSS JOIN LATERAL (
		SELECT count(*) FILTER (WHERE i.inviter = @inviter) AS pair,
			count(*) FILTER (WHERE i.inviter = @inviter AND i.ended) AS ended,
			count(*) FILTER (WHERE NOT i.ended
				AND (SELECT true FROM catbird_blocks b WHERE b.account = i.invitee AND b.blocked = i.inviter) IS NULL) AS pending
		FROM catbird_invitations i WHERE i.invitee = a.invitee AND (i.created_at > @since) IS TRUE
	) e
	WHERE e.pair + a.n > @max_pair::bigint OR a.fresh AND (e.ended >= @max_ended::bigint OR e.pending + a.n > @max_invitee::bigint
		OR e.pending >= @crowded::bigint AND e.pair - e.ended + a.n > 1)
)
SELECT catbird_refuse('invitation', min(invitee COLLATE "C")) FROM exceeded HAVING count(*) > 0`

// insertInvitationsSQL records the invitations of a batch, if it was stored. A trigger deletes a
// record when the member accepts.
const insertInvitationsSQL = `
INSERT INTO catbird_invitations (invitee, convo_id, member_did, joined_seq, inviter, ended, created_at)
SELECT split_part(j.did, '#', 1), c.id, j.did, j.joined_seq, split_part(j.added_by, '#', 1), j.gone, j.at
FROM conversations c
CROSS JOIN unnest(@dids::text[], @joined_seq::bigint[], @added_by::text[], @gone::boolean[], @at::timestamptz[]) j (did, joined_seq, added_by, gone, at)
WHERE c.id = @convo AND ` + convoWritten + ` AND (c.catbird_replaces IS NULL OR NOT catbird_inherits_consent(c.id, j.did))
ON CONFLICT DO NOTHING`

// inviterOf returns the account that invites in a batch, or "".
func inviterOf(wb *conversation.WriteBatch) string {
	if invitations := wb.Invitations(); len(invitations) > 0 {
		return conversation.Account(invitations[0].AddedBy)
	}
	return ""
}

// queueInvitations checks and records the invitations of a batch.
func queueInvitations(b *pgx.Batch, wb *conversation.WriteBatch) {
	var c memberColumns
	for _, m := range wb.Invitations() {
		c.add(wb.Convo, m)
	}
	if len(c.did) == 0 {
		return
	}
	if l := wb.InvitationLimits; l != nil {
		inviter := inviterOf(wb)
		b.Queue(lockInviterSQL, inviter)
		b.Queue(checkInvitationsSQL, pgx.NamedArgs{
			"convo": wb.Convo, "dids": c.did, "inviter": inviter, "since": wb.At.Add(-conversation.InvitationWindow),
			"max_inviter": l.Inviter, "max_pair": l.Pair, "max_ended": l.Ended, "crowded": l.Crowded, "max_invitee": l.Invitee,
		})
	}
	b.Queue(insertInvitationsSQL, pgx.NamedArgs{
		"convo": wb.Convo, "dids": c.did, "joined_seq": c.joinedSeq, "added_by": c.addedBy, "gone": c.gone, "at": c.at,
	})
}
