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
WHERE c.id = @convo AND m.convo_id = @convo AND m.left_at IS NULL AND NOT ` + memberAsked + ` AND (
	SELECT true FROM (SELECT * FROM messages g WHERE g.id = ANY(@ids::text[]) OFFSET 0) g
	WHERE g.catbird_silent IS NULL AND g.sender_did <> m.member_did AND g.seq > coalesce(m.catbird_joined_seq, 0)
		AND (NOT ` + memberMuted + ` OR g.created_at <= m.catbird_muted_at OR m.member_did = ANY(@mentioned::text[]) AND ` + exceptsMentions + `)
	LIMIT 1)`

	takeRetractionsSQL = `
WITH taken AS (
	UPDATE members SET catbird_retracted_at = NULL WHERE convo_id = @convo AND catbird_retracted_at <= now() - @age::interval
	RETURNING member_did, left_at
)
SELECT member_did FROM taken WHERE left_at IS NULL`
)

// queueRetraction marks the members whose notification may show one of the messages ids. Queue it before the statement
// that turns these messages into tombstones, because it ignores silent rows, and tombstones are silent.
func queueRetraction(b *pgx.Batch, d persistence.Deletion, ids []string) {
	if d.Retract {
		b.Queue(retractSQL, pgx.NamedArgs{"convo": d.Convo, "mentioned": d.Mentioned, "ids": ids})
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
