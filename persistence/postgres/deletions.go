package postgres

import (
	"context"
	"math"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// tombstoneExpiry is [persistence.TombstoneExpiry].
const tombstoneExpiry = `'epoch'::timestamptz`

const (
	isActiveSQL = `SELECT true FROM members WHERE convo_id = @convo AND member_did = @caller AND left_at IS NULL`

	// deletableSQL finds readable rows by seq. Catbird's rows and legacy rows are in separate indexes.
	deletableSQL = `
SELECT m.id, coalesce(m.sender_did, ''), m.message_type, m.seq, substring(m.ciphertext from 1 for @prefix::int)
FROM unnest(@seqs::bigint[]) u (seq) CROSS JOIN LATERAL (
	SELECT * FROM messages m WHERE m.convo_id = @convo AND m.catbird_v IS NOT NULL AND m.seq = u.seq
	UNION ALL
	SELECT * FROM messages m WHERE m.convo_id = @convo AND m.catbird_v IS NULL AND coalesce(m.seq, 0) = u.seq
	OFFSET 0
) m WHERE ` + notExpired

	// lockUnreadSQL returns the members who have unread messages. The lock keeps them from marking
	// messages as read until their counts are corrected.
	lockUnreadSQL = `
SELECT m.member_did, c.id, ` + memberUnread + `::bigint
FROM conversations c JOIN members m ON m.convo_id = c.id
WHERE c.id = @convo AND m.left_at IS NULL AND ` + memberUnread + ` > 0 FOR NO KEY UPDATE OF m`

	countedSinceSQL = `
SELECT g.id, coalesce(g.sender_did, '') FROM (
	SELECT id, sender_did, seq FROM messages
	WHERE convo_id = @convo AND catbird_v IS NOT NULL AND seq >= @seq AND message_type = 'app' AND catbird_silent IS NULL
	UNION ALL
	SELECT id, sender_did, coalesce(seq, 0) FROM messages
	WHERE convo_id = @convo AND catbird_v IS NULL AND coalesce(seq, 0) >= @seq AND message_type = 'app' AND catbird_silent IS NULL
) g ORDER BY g.seq DESC`

	// discountSQL counts erased messages as read, in the form of counts that the conversation has.
	discountSQL = `
UPDATE members m SET
	catbird_read = CASE WHEN @by_member::boolean THEN m.catbird_read ELSE coalesce(m.catbird_read, 0) + u.erased END,
	unread_count = CASE WHEN @by_member::boolean THEN greatest(m.unread_count - u.erased, 0) ELSE m.unread_count END
FROM unnest(@dids::text[], @erased::bigint[]) u (did, erased)
WHERE m.convo_id = @convo AND m.member_did = u.did`

	eraseSQL = `
UPDATE messages m SET ciphertext = '', catbird_embed_type = NULL, catbird_embed_uri = NULL, catbird_client_id = NULL, catbird_digest = NULL,
	catbird_report_tag = (@tags::bytea[])[array_position(@ids::text[], m.id)], catbird_silent = true,
	catbird_kept_until = coalesce(m.catbird_kept_until, m.expires_at, '9999-01-01 00:00:00+00'), expires_at = ` + tombstoneExpiry + `
WHERE m.id = ANY(@ids::text[])`
)

// DeleteMessages turns messages into tombstones.
func (s *Store) DeleteMessages(ctx context.Context, d persistence.Deletion) error {
	st, err := s.requirePrepared()
	if err != nil {
		return err
	}
	return s.transaction(ctx, "delete messages", func(ctx context.Context, conn *pgx.Conn) error {
		e := &erasure{conn: conn, convo: d.Convo, legacy: st.legacy}
		active := false
		err := e.begin(ctx, func(b *pgx.Batch) {
			b.Queue(isActiveSQL, pgx.NamedArgs{"convo": d.Convo, "caller": d.Caller}).Query(eachRow(func(r pgx.Rows) error { return r.Scan(&active) }))
			b.Queue(deletableSQL, pgx.NamedArgs{"convo": d.Convo, "seqs": d.Seqs, "prefix": persistence.PrefixSize}).Query(collectInto(&e.rows))
		})
		switch {
		case err != nil:
			return &uncommittedError{reads, err}
		case !e.exists:
			return convoNotFound()
		case !active:
			return notMember()
		}
		if err := d.Check(e.rows); err != nil {
			return err
		}
		return e.commit(ctx)
	})
}

// erasure is a transaction that turns rows of one conversation into tombstones.
type erasure struct {
	conn             *pgx.Conn
	convo            string
	legacy           bool
	exists, byMember bool
	rows             []persistence.Erasable
}

// begin locks the conversation, and then runs the statements of find, which set e.rows.
func (e *erasure) begin(ctx context.Context, find func(*pgx.Batch)) error {
	return send(ctx, e.conn, func(b *pgx.Batch) {
		b.Queue("BEGIN")
		b.Queue(lockForUnreadSQL, []string{e.convo}).Query(eachRow(func(r pgx.Rows) error {
			e.exists = true
			return r.Scan(nil, &e.byMember)
		}))
		find(b)
	})
}

// commit erases e.rows, and removes them from the unread counts.
func (e *erasure) commit(ctx context.Context) error {
	ids, tags := make([]string, len(e.rows)), make([][]byte, len(e.rows))
	for i, row := range e.rows {
		tag, err := row.ReportTag(func() (whole []byte, err error) {
			err = e.conn.QueryRow(ctx, `SELECT ciphertext FROM messages WHERE id = @id`, pgx.NamedArgs{"id": row.ID}).Scan(&whole)
			return whole, err
		})
		if err != nil {
			return &uncommittedError{reads, err}
		}
		ids[i], tags[i] = row.ID, tag
	}
	counts, err := e.countUnread(ctx)
	if err != nil {
		return &uncommittedError{reads, err}
	}
	var dids []string
	var erased []int64
	for did, n := range counts {
		dids, erased = append(dids, did), append(erased, n)
	}
	return send(ctx, e.conn, func(b *pgx.Batch) {
		b.Queue(discountSQL, pgx.NamedArgs{"convo": e.convo, "by_member": e.legacy, "dids": dids, "erased": erased})
		b.Queue(eraseSQL, pgx.NamedArgs{"ids": ids, "tags": tags})
		b.Queue(detachSQL, pgx.NamedArgs{"convo": e.convo, "ids": ids})
		b.Queue("COMMIT")
	})
}

// countUnread returns how many of e.rows each member has not read. It first updates the stored
// counts, so that they include these rows.
func (e *erasure) countUnread(ctx context.Context) (map[string]int64, error) {
	if len(e.rows) == 0 {
		return nil, nil
	}
	var unread []persistence.UnreadCount
	err := send(ctx, e.conn, func(b *pgx.Batch) {
		b.Queue(updateUnreadText(e.byMember, e.legacy), []string{e.convo})
		b.Queue(lockUnreadSQL, pgx.NamedArgs{"convo": e.convo}).Query(collectInto(&unread))
	})
	if err != nil || len(unread) == 0 {
		return nil, err
	}
	oldest := int64(math.MaxInt64)
	for _, row := range e.rows {
		oldest = min(oldest, row.Seq)
	}
	erasures := persistence.NewUnreadErasures(e.rows, unread)
	err = send(ctx, e.conn, func(b *pgx.Batch) {
		b.Queue(countedSinceSQL, pgx.NamedArgs{"convo": e.convo, "seq": oldest}).Query(eachRow(func(r pgx.Rows) error {
			var id, sender string
			err := r.Scan(&id, &sender)
			erasures.Visit(id, sender)
			return err
		}))
	})
	return erasures.Counts, err
}
