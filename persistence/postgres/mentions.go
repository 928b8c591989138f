package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// exceptsMentions is true if m, a row of members, has muted c, its conversation, except for mentions.
const exceptsMentions = `CASE WHEN m.catbird_muted IS NOT NULL THEN m.catbird_muted AND m.catbird_except_mentions IS TRUE
	ELSE c.catbird_replaces IS NOT NULL AND catbird_inherits_except_mentions(c.id, m.member_did) END`

var mentionedSQL = `
SELECT u.did, u.convo, u.seq, found.unread FROM unnest(@dids::text[], @convos::text[], @seqs::bigint[]) u (did, convo, seq)
CROSS JOIN LATERAL (
	SELECT (` + shownUnread + `)::bigint AS unread
	FROM (SELECT * FROM members m WHERE m.convo_id = u.convo AND m.member_did = u.did OFFSET 0) m
	CROSS JOIN LATERAL (SELECT * FROM conversations c WHERE c.id = m.convo_id OFFSET 0) c
	CROSS JOIN LATERAL (SELECT g.sender_did AS did FROM messages g WHERE g.convo_id = c.id AND g.seq = u.seq AND ` + notifiable + ` LIMIT 1) sender
	WHERE m.left_at IS NULL AND sender.did <> u.did AND ` + exceptsMentions + ` AND NOT ` + memberAsked + `
		AND u.seq > greatest(` + readSeq + `, m.catbird_joined_seq, 0)
		AND (SELECT true FROM catbird_blocks b WHERE b.account = ` + accountOf("u.did") + ` AND b.blocked = ` + accountOf("sender.did") + `) IS NULL
	OFFSET 0
) found WHERE found.unread > 0`

// Mentioned returns the mentions that pass a mute.
func (s *Store) Mentioned(ctx context.Context, mentions []persistence.Mention) ([]persistence.Mention, error) {
	dids, convos, seqs := make([]string, len(mentions)), make([]string, len(mentions)), make([]int64, len(mentions))
	for i, m := range mentions {
		dids[i], convos[i], seqs[i] = m.DID, m.Convo, m.Seq
	}
	return selectAll[persistence.Mention](ctx, s, "read mentioned members", reads, mentionedSQL, pgx.NamedArgs{"dids": dids, "convos": convos, "seqs": seqs})
}
