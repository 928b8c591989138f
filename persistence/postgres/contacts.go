package postgres

import (
	"github.com/jackc/pgx/v5"

	"catbird/conversation"
)

const (
	markDirectSQL = `UPDATE conversations SET catbird_direct = @pair WHERE id = @convo`

	// lockPairSQL serializes the changes that make a direct conversation of one pair live.
	lockPairSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird direct ' || @pair::text, 0))`

	// checkDirectSQL refuses a batch if its pair has another live conversation.
	checkDirectSQL = `
SELECT catbird_refuse('direct', '') FROM conversations c
WHERE c.id = @convo AND ` + convoWritten + ` AND EXISTS (SELECT FROM conversations o
	WHERE o.catbird_direct = @pair AND o.id <> c.id AND o.catbird_replaced_by IS NULL
		AND (SELECT count(*) FROM members m WHERE m.convo_id = o.id AND m.left_at IS NULL) >= 2)`
)

// queueDirectCheck queues the check of a batch that completes a direct conversation.
func queueDirectCheck(b *pgx.Batch, wb *conversation.WriteBatch) {
	if wb.Completes != "" {
		args := pgx.NamedArgs{"convo": wb.Convo, "pair": string(wb.Completes)}
		b.Queue(lockPairSQL, args)
		b.Queue(checkDirectSQL, args)
	}
}
