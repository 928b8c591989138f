package postgres

import "context"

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

// Accept records that a member consents to a conversation.
func (s *Store) Accept(ctx context.Context, convo, caller string) error {
	active, err := selectAll[struct{ Member bool }](ctx, s, "accept a conversation", changes, `
WITH accepted AS (UPDATE members SET catbird_invited = false WHERE convo_id = $1 AND member_did = $2 AND left_at IS NULL RETURNING 1)
SELECT EXISTS (SELECT FROM accepted) FROM conversations WHERE id = $1`, convo, caller)
	switch {
	case err != nil:
		return err
	case len(active) == 0:
		return convoNotFound()
	case !active[0].Member:
		return notMember()
	}
	return nil
}
