package postgres

import (
	"context"
	"strings"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// usualMember is true if m, a row of members, has accepted c, its conversation, and c has neither rows of the legacy
// server nor messages that have just disappeared.
const usualMember = `(NOT (` + legacyMayWrite + ` OR ` + legacyRows + `) AND m.catbird_invited IS NOT TRUE
	AND (SELECT true FROM messages g WHERE g.convo_id = c.id AND ` + hasDisappeared + ` ORDER BY g.expires_at LIMIT 1) IS NULL)`

// ifUsual simplifies an expression for a usualMember. PostgreSQL sets up every subquery for each call, even one that
// never runs, and that takes longer than reading a conversation.
var ifUsual = strings.NewReplacer(disappearedUnread, "0", memberInvited, "false", legacyMayWrite, "false", legacyRows, "false").Replace

// usualConvoSQL returns a conversation without its members to an active usualMember. See readJointly.
func (sch schema) usualConvoSQL() string {
	return `
SELECT u.n, v.* FROM unnest($1::text[], $2::text[]) WITH ORDINALITY u (convo, did, n) CROSS JOIN LATERAL (
	SELECT ` + ifUsual(sch.viewSQL(false, "w.convo_id = u.convo AND w.recipient_did = u.did")) + `
	FROM conversations c JOIN members m ON m.convo_id = u.convo AND m.member_did = u.did
	WHERE c.id = u.convo AND m.left_at IS NULL AND ` + usualMember + ` OFFSET 0) v`
}

// oneConvo returns q.Convo if it matches q. Every notification reads it.
func (s *Store) oneConvo(ctx context.Context, st *statements, q persistence.ConvosQuery) ([]persistence.ConvoView, error) {
	if q.NoMembers && q.Accepted == nil && !st.legacy {
		scan := func(r pgx.CollectableRow) (persistence.ConvoView, error) { return s.newViewRow(false).scan(r) }
		if views, err := readJointly(ctx, s, "read a conversation", scan, st.usualConvo, q.Convo, q.Caller); err != nil || len(views) > 0 {
			return views, err
		}
	}
	return s.convosByID(ctx, st, q, []string{q.Convo})
}
