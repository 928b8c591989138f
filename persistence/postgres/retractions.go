package postgres

import (
	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const retractSQL = `
UPDATE members m SET catbird_retracted_at = now() FROM conversations c
WHERE c.id = @convo AND m.convo_id = @convo AND NOT ` + memberAsked + `
	AND (m.left_at IS NULL OR m.left_at > now() - @afterLeaving::interval AND m.catbird_declined IS NOT TRUE AND (
		SELECT true FROM catbird_blocks b WHERE b.account = split_part(m.member_did, '#', 1) AND b.blocked = split_part(@caller::text, '#', 1)) IS NULL) AND (
	SELECT true FROM (SELECT * FROM messages g WHERE g.id = ANY(@ids::text[]) OFFSET 0) g
	WHERE g.catbird_silent IS NULL AND g.sender_did <> m.member_did AND g.seq > coalesce(m.catbird_joined_seq, 0)
		AND (m.left_at IS NULL OR g.seq <= m.catbird_left_seq)
		AND (NOT ` + memberMuted + ` OR g.created_at <= m.catbird_muted_at OR m.member_did = ANY(@mentioned::text[]) AND ` + exceptsMentions + `)
	LIMIT 1)`

// queueRetraction marks the members whose notification may show one of the messages ids. Queue it before the statement
// that turns these messages into tombstones, because it ignores silent rows, and tombstones are silent.
func queueRetraction(b *pgx.Batch, d persistence.Deletion, ids []string) {
	if d.Retract {
		b.Queue(retractSQL, pgx.NamedArgs{
			"convo": d.Convo, "caller": d.Caller, "mentioned": d.Mentioned, "ids": ids, "afterLeaving": persistence.RetractAfterLeaving,
		})
	}
}
