package postgres

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// A disappearing message has an early expires_at, and the end of the normal retention in
// catbird_kept_until. Between its expiry and the next cleanup, readers treat it as a tombstone.

// hasDisappeared is true if g, a row of messages, has disappeared but is still in the stored counts.
const hasDisappeared = `g.catbird_kept_until IS NOT NULL AND g.catbird_silent IS NULL AND g.expires_at <= now()`

// countedMessages are the messages of c that are in the unread counts.
const countedMessages = `(
	SELECT g.id, g.seq, g.sender_did, ` + hasDisappeared + ` AS gone FROM messages g
	WHERE g.convo_id = c.id AND g.catbird_v IS NOT NULL AND g.message_type = 'app' AND g.catbird_silent IS NULL
	UNION ALL
	SELECT g.id, coalesce(g.seq, 0), g.sender_did, false FROM messages g
	WHERE g.convo_id = c.id AND g.catbird_v IS NULL AND g.message_type = 'app' AND g.catbird_silent IS NULL)`

// disappearedUnread is the number of unread messages of m, a row of members, in c, its conversation,
// that have disappeared. If the member's position is unknown, it reads all unread messages.
const disappearedUnread = `CASE WHEN ` + readSeq + ` IS NOT NULL
	THEN (SELECT count(*) FILTER (WHERE g.seq > m.catbird_read_seq AND g.sender_did <> m.member_did) FROM messages g WHERE g.convo_id = c.id AND ` + hasDisappeared + `)
	WHEN (SELECT true FROM messages g WHERE g.convo_id = c.id AND ` + hasDisappeared + ` ORDER BY g.expires_at LIMIT 1)
	THEN (SELECT count(*) FILTER (WHERE g.gone) FROM (SELECT g.gone FROM ` + countedMessages + ` g
		WHERE g.sender_did IS DISTINCT FROM m.member_did ORDER BY g.seq DESC LIMIT greatest(` + memberUnread + `, 0)) g)
	ELSE 0 END`

// shownUnread is the unread count that clients receive.
const shownUnread = `(` + memberUnread + ` - ` + disappearedUnread + `)`

const (
	// disappearedSQL skips the rows that have become tombstones since the cleanup found them.
	disappearedSQL = `
SELECT ` + erasableColumns + `
FROM messages m WHERE m.id = ANY(@ids::text[]) AND m.expires_at <> ` + tombstoneExpiry

	oldTombstonesSQL = `
SELECT m.id, m.convo_id FROM messages m WHERE m.catbird_kept_until <= now() AND m.catbird_silent
ORDER BY m.catbird_kept_until LIMIT @limit`
)

// erasureBatch is the number of conversations in one transaction, which writes the rows of their members.
const erasureBatch = 50

// eraseDisappeared turns expired disappearing messages into tombstones. byConvo has their IDs.
func (c *cleanup) eraseDisappeared(byConvo map[string][]string) (erased int64, err error) {
	for convos := range slices.Chunk(slices.Sorted(maps.Keys(byConvo)), erasureBatch) {
		var ids []string
		for _, convo := range convos {
			ids = append(ids, byConvo[convo]...)
		}
		e := &erasure{conn: c.conn, convos: convos, legacy: c.st.legacy}
		err := e.begin(c.ctx, func(b *pgx.Batch) {
			b.Queue(disappearedSQL, pgx.NamedArgs{"ids": ids, "prefix": persistence.PrefixSize}).Query(collectInto(&e.rows))
		})
		if err == nil {
			err = e.commit(c.ctx)
		}
		if err != nil {
			rollback(c.ctx, c.pooled)
			return erased, translate("erase disappearing messages", changes, c.conn.IsClosed(), err)
		}
		erased += int64(len(e.rows))
	}
	return erased, nil
}

// deleteTombstones deletes the tombstones whose retention has ended.
func (c *cleanup) deleteTombstones() error {
	var ids []string
	var convos map[string]bool
	err := c.sendWithRetry("find old tombstones", func(b *pgx.Batch) {
		ids, convos = nil, map[string]bool{}
		b.Queue(oldTombstonesSQL, pgx.NamedArgs{"limit": c.batch}).Query(eachRow(func(rows pgx.Rows) error {
			var id, convo string
			err := rows.Scan(&id, &convo)
			ids, convos[convo] = append(ids, id), true
			return err
		}))
	})
	if err != nil || len(ids) == 0 {
		return err
	}
	n, err := c.deleteRows(trimExpiredSQL, convos, pgx.NamedArgs{"ids": ids})
	c.counts.Messages += n
	c.setMoreIfFull(n)
	return err
}

// notifiable is true if g, a row of messages, is worth a push notification.
const notifiable = `g.catbird_v IS NOT NULL AND g.message_type = 'app' AND g.catbird_silent IS NULL AND coalesce(g.expires_at, 'infinity') > now()`

const latestMessagesSQL = `
SELECT u.n::int, u.convo, coalesce(m.sender_did, ''), m.seq, m.created_at
FROM unnest(@convos::text[], @seqs::bigint[]) WITH ORDINALITY u (convo, seq, n)
CROSS JOIN LATERAL (
	SELECT g.sender_did, g.seq, g.created_at FROM messages g
	WHERE g.convo_id = u.convo AND g.seq <= u.seq AND g.seq > u.seq - @depth::bigint AND ` + notifiable + ` ORDER BY g.seq DESC LIMIT 1
) newest
CROSS JOIN LATERAL (
	SELECT newest.sender_did, newest.seq, newest.created_at
	UNION ALL
	(SELECT g.sender_did, g.seq, g.created_at FROM messages g
	WHERE newest.seq < u.seq AND g.convo_id = u.convo AND g.seq < newest.seq AND g.seq > u.seq - @depth::bigint
		AND g.sender_did <> newest.sender_did AND ` + notifiable + ` ORDER BY g.seq DESC LIMIT 1)
) m ORDER BY u.n, m.seq DESC`

// LatestMessages returns the newest messages up to a seq that are worth a push notification.
func (s *Store) LatestMessages(ctx context.Context, convos []string, seqs []int64) ([][]persistence.RecentMessage, error) {
	type row struct {
		N int
		persistence.RecentMessage
	}
	rows, err := selectAll[row](ctx, s, "read latest messages", reads, latestMessagesSQL,
		pgx.NamedArgs{"convos": convos, "seqs": seqs, "depth": persistence.RecentMessagesDepth})
	if err != nil {
		return nil, err
	}
	out := make([][]persistence.RecentMessage, len(convos))
	for _, r := range rows {
		out[r.N-1] = append(out[r.N-1], r.RecentMessage)
	}
	return out, nil
}
