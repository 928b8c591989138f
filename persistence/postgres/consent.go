package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
)

// memberInvited is true if m, a row of members, has not accepted c, its conversation. A member's
// first message counts as acceptance, but m is not written until the next update of the unread
// counts. Until then, the expression looks for the message in the log.
const memberInvited = `(m.catbird_invited IS TRUE AND CASE WHEN ` + legacyMayWrite + ` THEN coalesce(
		(SELECT false FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NOT NULL AND g.seq > m.catbird_counted_seq AND ` + sentByMember + ` LIMIT 1),
		(SELECT false FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NULL AND coalesce(g.seq, 0) > m.catbird_joined_seq AND ` + sentByMember + ` LIMIT 1),
		true)
	ELSE c.catbird_seq = c.catbird_folded_seq OR (SELECT false FROM messages g WHERE g.convo_id = c.id AND g.catbird_v IS NOT NULL
		AND g.seq > greatest(m.catbird_joined_seq, c.catbird_folded_seq) AND ` + sentByMember + ` LIMIT 1) IS NULL END)`

const sentByMember = `g.message_type = 'app' AND g.sender_did = m.member_did`

// memberLocked is true if m is an invitee of c, a protected conversation.
const memberLocked = `(c.catbird_protected IS TRUE AND m.left_at IS NULL AND ` + memberInvited + `)`

// settleCreatorSQL passes the creator's role of locked conversations to the earliest member who has
// accepted, unless such a member has it. Within an append, it skips batches that were not stored.
func (sch schema) settleCreatorSQL() string {
	admins := ""
	if sch.columns["members"]["is_admin"] == "boolean" {
		admins = `, admins AS (
	UPDATE members m SET is_admin = m.member_did = p.heir FROM passed p
	WHERE m.convo_id = p.id AND m.convo_id = ANY(@convos::text[]) AND m.member_did IN (p.heir, p.former)
)`
	}
	return fill(`
WITH passed AS MATERIALIZED (
	SELECT c.id, c.creator_did AS former, h.member_did AS heir FROM conversations c
	CROSS JOIN LATERAL (SELECT m.member_did FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL AND NOT {invited}
		ORDER BY m.joined_at NULLS FIRST, m.member_did COLLATE "C" LIMIT 1) h
	WHERE c.id = ANY(@convos::text[]) AND (NOT @append::boolean OR {written})
		AND (SELECT true FROM members m WHERE m.convo_id = c.id AND m.member_did = c.creator_did AND m.left_at IS NULL AND NOT {invited}) IS NULL
){admins}
UPDATE conversations c SET creator_did = p.heir FROM passed p WHERE c.id = p.id AND c.id = ANY(@convos::text[])`,
		"admins", admins, "invited", memberInvited, "written", convoWritten)
}

var (
	visibleMembershipSQL = `
SELECT m.member_did IS NOT NULL FROM conversations c
LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = $2 AND m.left_at IS NULL AND ` + memberVisible("$2") + ` WHERE c.id = $1`

	acceptSQL = `UPDATE members m SET catbird_invited = false
WHERE m.convo_id = @convo AND m.member_did = @caller AND m.left_at IS NULL AND ` + memberVisible("@caller")
)

// Accept records that a member consents to a conversation. It locks the conversation, so that a
// concurrent change of the creator sees the consent.
func (s *Store) Accept(ctx context.Context, convo, caller string) error {
	st, err := s.requirePrepared()
	if err != nil {
		return err
	}
	var memberErr *error
	settle := pgx.NamedArgs{"convos": []string{convo}, "append": false}
	err = s.pipeline(ctx, s.main, "accept a conversation", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, []string{convo})
		memberErr = queueMembershipCheck(b, visibleMembershipSQL, convo, caller)
		b.Queue(st.settleCreator, settle) // an earlier acceptance comes first
		b.Queue(acceptSQL, pgx.NamedArgs{"convo": convo, "caller": caller})
		b.Queue(st.settleCreator, settle)
	})
	if err != nil {
		return err
	}
	return *memberErr
}

// lastRemoval is when m last removed a device.
const lastRemoval = `(SELECT max(r.removed_at) FROM catbird_removed_devices r WHERE r.account = split_part(m.member_did, '#', 1) AND r.did = m.member_did)`

const consentSQL = `
SELECT coalesce(c.creator_did, ''), ARRAY(SELECT m.member_did FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL AND ` + memberInvited + `),
	coalesce(i.idle, '{}'), coalesce(i.absent, '{}')
FROM conversations c CROSS JOIN LATERAL (
	SELECT array_agg(m.member_did ORDER BY coalesce(seen.at, now() - make_interval(secs => @absent)) DESC, m.joined_at NULLS FIRST, m.member_did COLLATE "C") AS idle,
		array_agg(m.member_did) FILTER (WHERE greatest(seen.at, ` + lastRemoval + `) <= now() - make_interval(secs => @absent)) AS absent
	FROM members m CROSS JOIN LATERAL (SELECT max(d.last_seen_at) AS at FROM catbird_devices d WHERE d.did = m.member_did AND NOT d.removed) seen
	WHERE m.convo_id = c.id AND m.left_at IS NULL AND (seen.at > now() - make_interval(secs => @idle)) IS NOT TRUE
) i WHERE c.id = @convo`

func queueLoadConsent(b *pgx.Batch, convo string, c *conversation.Consent) {
	args := pgx.NamedArgs{"convo": convo, "idle": conversation.IdleAfter.Seconds(), "absent": conversation.AbsentAfter.Seconds()}
	b.Queue(consentSQL, args).QueryRow(func(row pgx.Row) error { return row.Scan(&c.Creator, &c.Invitees, &c.Idle, &c.Absent) })
}

// LoadConsent reads who has not accepted a conversation.
func (s *Store) LoadConsent(ctx context.Context, convo string) (c conversation.Consent, err error) {
	err = s.pipeline(ctx, s.main, "read consent", reads, func(b *pgx.Batch) { queueLoadConsent(b, convo, &c) })
	return c, err
}

const acceptedSQL = `
SELECT m.member_did IS NOT NULL, CASE WHEN m.left_at IS NULL THEN NOT ` + memberInvited + ` ELSE m.catbird_declined IS NOT TRUE END
FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = @caller WHERE c.id = @convo`

// Accepted reports whether a current or former member has accepted its latest membership.
func (s *Store) Accepted(ctx context.Context, convo, caller string) (bool, error) {
	rows, err := selectAll[struct{ Member, Accepted bool }](ctx, s, "read consent", reads, acceptedSQL, pgx.NamedArgs{"convo": convo, "caller": caller})
	switch {
	case err != nil:
		return false, err
	case len(rows) == 0:
		return false, convoNotFound()
	case !rows[0].Member:
		return false, notMember()
	}
	return rows[0].Accepted, nil
}
