package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	retractSQL = `
UPDATE members m SET catbird_retracted_at = now() FROM conversations c
WHERE c.id = @convo AND m.convo_id = @convo AND NOT ` + memberAsked + `
	AND (m.left_at IS NULL OR m.left_at > now() - @afterLeaving::interval AND m.catbird_declined IS NOT TRUE AND (
		SELECT true FROM catbird_blocks b WHERE b.account = split_part(m.member_did, '#', 1) AND b.blocked = split_part(@caller::text, '#', 1)) IS NULL) AND (
	SELECT true FROM (SELECT * FROM messages g WHERE g.id = ANY(@ids::text[]) OFFSET 0) g
	WHERE g.catbird_silent IS NULL AND g.sender_did <> m.member_did AND g.seq > coalesce(m.catbird_joined_seq, 0)
		AND (m.left_at IS NULL OR g.seq <= m.catbird_left_seq)
		AND (NOT ` + memberMuted + ` OR g.created_at <= m.catbird_muted_at OR m.member_did = ANY(@mentioned::text[]) AND ` + exceptsMentions + `)
	LIMIT 1)`

	takeRetractionsSQL = `
UPDATE members SET catbird_retracted_at = NULL WHERE convo_id = @convo AND catbird_retracted_at <= now() - @age::interval
RETURNING member_did`
)

// queueRetraction marks the members whose notification may show one of the messages ids. Queue it before the statement
// that turns these messages into tombstones, because it ignores silent rows, and tombstones are silent.
func queueRetraction(b *pgx.Batch, d persistence.Deletion, ids []string) {
	if d.Retract {
		b.Queue(retractSQL, pgx.NamedArgs{
			"convo": d.Convo, "caller": d.Caller, "mentioned": d.Mentioned, "ids": ids, "afterLeaving": persistence.RetractAfterLeaving,
		})
	}
}

// TakeRetractions returns and forgets the members whose notification may show a deleted message.
func (s *Store) TakeRetractions(ctx context.Context, convo string, age time.Duration) (dids []string, err error) {
	err = s.pipeline(ctx, s.main, "take retractions", changes, func(b *pgx.Batch) {
		b.Queue(lockSQL, []string{convo}) // A deletion also locks the conversation before its members.
		b.Queue(takeRetractionsSQL, pgx.NamedArgs{"convo": convo, "age": age}).Query(func(rows pgx.Rows) (err error) {
			dids, err = pgx.CollectRows(rows, pgx.RowTo[string])
			return err
		})
	})
	return dids, err
}
