package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	// unplacedSQL leaves out logs with rows of the legacy server, whose seqs need not be unique.
	unplacedSQL = `
SELECT m.* FROM unnest(@convos::text[]) u (id) CROSS JOIN LATERAL (
	SELECT c.id, m.member_did, ` + memberUnread + `::bigint, coalesce(m.catbird_read, 0), c.catbird_seq
	FROM conversations c JOIN members m ON m.convo_id = c.id
	WHERE c.id = u.id AND NOT (` + legacyMayWrite + ` OR ` + legacyRows + `) AND m.left_at IS NULL
		AND CASE WHEN ` + readSeq + ` IS NULL THEN ` + memberUnread + ` > 0 END
	OFFSET 0
) m`

	countedPageSQL = `
SELECT seq, coalesce(sender_did, '') FROM messages
WHERE convo_id = @convo AND catbird_v IS NOT NULL AND seq < @before AND message_type = 'app' AND catbird_silent IS NULL
ORDER BY seq DESC LIMIT @limit`

	// placeSQL skips the members who have read or lost a message in the meantime, and never waits for a lock.
	placeSQL = `
UPDATE members m SET catbird_read = u.read, catbird_read_count = u.read, catbird_read_seq = u.seq
FROM unnest(@dids::text[], @reads::bigint[], @seqs::bigint[]) u (did, read, seq)
WHERE m.convo_id = @convo AND m.member_did = ANY(ARRAY[u.did]) AND coalesce(m.catbird_read, 0) = u.read
	AND (SELECT true FROM members l WHERE l.convo_id = @convo AND l.member_did = u.did FOR NO KEY UPDATE SKIP LOCKED)`
)

// findPositions stores the read positions that members lack. It runs outside a transaction, and locks no conversation.
func findPositions(ctx context.Context, conn *pgx.Conn, convos []string) error {
	var all []persistence.Unplaced
	err := send(ctx, conn, func(b *pgx.Batch) { b.Queue(unplacedSQL, pgx.NamedArgs{"convos": convos}).Query(collectInto(&all)) })
	if err != nil {
		return err
	}
	byConvo := map[string][]persistence.Unplaced{}
	for _, m := range all {
		byConvo[m.Convo] = append(byConvo[m.Convo], m)
	}
	for convo, members := range byConvo {
		var dids []string
		var reads, seqs []int64
		err := persistence.FindPositions(members, func(before int64) (page []persistence.Counted, err error) {
			args := pgx.NamedArgs{"convo": convo, "before": before, "limit": persistence.PositionPage}
			err = send(ctx, conn, func(b *pgx.Batch) { b.Queue(countedPageSQL, args).Query(collectInto(&page)) })
			return page, err
		}, func(m persistence.Unplaced, seq int64) {
			dids, reads, seqs = append(dids, m.DID), append(reads, m.Read), append(seqs, seq)
		})
		if err == nil {
			_, err = conn.Exec(ctx, placeSQL, pgx.NamedArgs{"convo": convo, "dids": dids, "reads": reads, "seqs": seqs})
		}
		if err != nil {
			return err
		}
	}
	return nil
}
