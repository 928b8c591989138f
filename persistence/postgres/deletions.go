package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// tombstoneExpiry is [persistence.TombstoneExpiry].
const tombstoneExpiry = `'epoch'::timestamptz`

// erasableColumns are the fields of a [persistence.Erasable] for m, a row of messages.
const erasableColumns = `m.id, m.convo_id, coalesce(m.sender_did, ''), m.message_type, coalesce(m.seq, 0), m.catbird_silent IS TRUE,
	substring(m.ciphertext from 1 for @prefix::int)`

const (
	isActiveSQL = `SELECT true FROM members WHERE convo_id = @convo AND member_did = @caller AND left_at IS NULL`

	// deletableSQL finds readable rows by seq. Catbird's rows and legacy rows are in separate indexes.
	deletableSQL = `
SELECT ` + erasableColumns + `
FROM unnest(@seqs::bigint[]) u (seq) CROSS JOIN LATERAL (
	SELECT * FROM messages m WHERE m.convo_id = @convo AND m.catbird_v IS NOT NULL AND m.seq = u.seq
	UNION ALL
	SELECT * FROM messages m WHERE m.convo_id = @convo AND m.catbird_v IS NULL AND coalesce(m.seq, 0) = u.seq
	OFFSET 0
) m WHERE ` + notExpired

	// lockUnreadSQL returns the members who have unread messages. The lock keeps them from marking
	// messages as read until their counts are corrected.
	lockUnreadSQL = `
SELECT m.* FROM unnest(@convos::text[]) u (id) CROSS JOIN LATERAL (
	SELECT m.member_did, c.id, ` + memberUnread + `::bigint, ` + readSeq + ` FROM conversations c JOIN members m ON m.convo_id = c.id
	WHERE c.id = u.id AND m.left_at IS NULL AND ` + memberUnread + ` > 0 FOR NO KEY UPDATE OF m
) m`

	countedSinceSQL = `
SELECT g.id, coalesce(g.sender_did, '') FROM (SELECT @convo::text AS id) c CROSS JOIN LATERAL ` + countedMessages + ` g
WHERE g.seq >= @seq ORDER BY g.seq DESC`

	// discountSQL counts erased messages as read, in the form of counts that the conversations have.
	// A known position stays known.
	discountSQL = `
UPDATE members m SET
	catbird_read = CASE WHEN @by_member::boolean THEN m.catbird_read ELSE coalesce(m.catbird_read, 0) + u.erased END,
	catbird_read_count = CASE WHEN NOT @by_member::boolean THEN m.catbird_read_count + u.erased END,
	unread_count = CASE WHEN @by_member::boolean THEN greatest(m.unread_count - u.erased, 0) ELSE m.unread_count END
FROM unnest(@convos::text[], @dids::text[], @erased::bigint[]) u (convo, did, erased)
WHERE m.convo_id = ANY(ARRAY[u.convo]) AND m.member_did = ANY(ARRAY[u.did])`

	eraseSQL = `
UPDATE messages m SET ciphertext = '', catbird_embed_type = NULL, catbird_embed_uri = NULL, catbird_client_id = NULL, catbird_digest = NULL,
	catbird_report_tag = u.tag, catbird_silent = true,
	catbird_kept_until = coalesce(m.catbird_kept_until, m.expires_at, '9999-01-01 00:00:00+00'), expires_at = ` + tombstoneExpiry + `
FROM unnest(@ids::text[], @tags::bytea[]) u (id, tag) WHERE m.id = ANY(ARRAY[u.id])`
)

// DeleteMessages turns messages into tombstones.
func (s *Store) DeleteMessages(ctx context.Context, d persistence.Deletion) error {
	st, err := s.requirePrepared()
	if err != nil {
		return err
	}
	find := deletableSQL
	if d.Sent.Sender != "" {
		find = sentMessagesSQL + ` AND m.created_at < @before`
	}
	return s.transaction(ctx, "delete messages", func(ctx context.Context, conn *pgx.Conn) error {
		e := &erasure{conn: conn, convos: []string{d.Convo}, legacy: st.legacy, deletion: d}
		active := false
		err := e.begin(ctx, func(b *pgx.Batch) {
			b.Queue(isActiveSQL, pgx.NamedArgs{"convo": d.Convo, "caller": d.Caller}).Query(eachRow(func(r pgx.Rows) error { return r.Scan(&active) }))
			args := sentRangeArgs(d.Sent)
			args["convo"], args["seqs"], args["before"] = d.Convo, d.Seqs, d.Before
			b.Queue(find, args).Query(collectInto(&e.rows))
		})
		switch {
		case err != nil:
			return &uncommittedError{reads, err}
		case len(e.byForm) == 0:
			return convoNotFound()
		case !active:
			return notMember()
		}
		if e.rows, err = d.Check(e.rows); err != nil {
			return err
		}
		return e.commit(ctx)
	})
}

// erasure is a transaction that turns rows of some conversations into tombstones.
type erasure struct {
	conn   *pgx.Conn
	convos []string
	legacy bool
	byForm map[bool][]string // those that exist, by whether they have counts by member
	rows   []persistence.Erasable

	deletion persistence.Deletion // zero if the rows have disappeared, or their sender is erased
}

// begin locks the conversations, and then runs the statements of find, which set e.rows.
func (e *erasure) begin(ctx context.Context, find func(*pgx.Batch)) error {
	if err := findPositions(ctx, e.conn, e.convos); err != nil {
		return err
	}
	e.byForm = map[bool][]string{}
	return send(ctx, e.conn, func(b *pgx.Batch) {
		b.Queue("BEGIN")
		b.Queue(lockForUnreadSQL, e.convos).Query(eachRow(func(r pgx.Rows) error {
			var id string
			var byMember bool
			err := r.Scan(&id, &byMember)
			e.byForm[byMember] = append(e.byForm[byMember], id)
			return err
		}))
		find(b)
	})
}

// commit erases e.rows, and removes them from the unread counts.
func (e *erasure) commit(ctx context.Context) error {
	n := len(e.rows)
	ids, convos, seqs, tags := make([]string, n), make([]string, n), make([]int64, n), make([][]byte, n)
	for i, row := range e.rows {
		tag, err := row.ReportTag(func() (whole []byte, err error) {
			err = e.conn.QueryRow(ctx, `SELECT ciphertext FROM messages WHERE id = @id`, pgx.NamedArgs{"id": row.ID}).Scan(&whole)
			return whole, err
		})
		if err != nil {
			return &uncommittedError{reads, err}
		}
		ids[i], convos[i], seqs[i], tags[i] = row.ID, row.Convo, row.Seq, tag
	}
	if e.deletion.Edited {
		return send(ctx, e.conn, func(b *pgx.Batch) {
			queueRetraction(b, e.deletion, ids)
			b.Queue("COMMIT")
		})
	}
	unread, err := e.countUnread(ctx)
	if err != nil {
		return &uncommittedError{reads, err}
	}
	return send(ctx, e.conn, func(b *pgx.Batch) {
		e.queueDiscount(b, unread)
		queueRetraction(b, e.deletion, ids)
		b.Queue(eraseSQL, pgx.NamedArgs{"ids": ids, "tags": tags})
		b.Queue(detachSQL, pgx.NamedArgs{"convos": convos, "seqs": seqs})
		b.Queue("COMMIT")
	})
}

func (e *erasure) queueDiscount(b *pgx.Batch, unread map[string]*persistence.UnreadErasures) {
	var convos, dids []string
	var erased []int64
	for convo, u := range unread {
		for did, n := range u.Counts {
			convos, dids, erased = append(convos, convo), append(dids, did), append(erased, n)
		}
	}
	b.Queue(discountSQL, pgx.NamedArgs{"by_member": e.legacy, "convos": convos, "dids": dids, "erased": erased})
}

// countUnread returns how many of e.rows each member has not read, by conversation. It first updates
// the stored counts, so that they include these rows.
func (e *erasure) countUnread(ctx context.Context) (map[string]*persistence.UnreadErasures, error) {
	if len(e.rows) == 0 {
		return nil, nil
	}
	var readers []persistence.Reader
	err := send(ctx, e.conn, func(b *pgx.Batch) {
		for byMember, ids := range e.byForm {
			b.Queue(updateUnreadText(byMember, e.legacy), ids)
		}
		b.Queue(lockUnreadSQL, pgx.NamedArgs{"convos": e.convos}).Query(collectInto(&readers))
	})
	if err != nil {
		return nil, err
	}
	rowsOf, readersOf := map[string][]persistence.Erasable{}, map[string][]persistence.Reader{}
	for _, row := range e.rows {
		rowsOf[row.Convo] = append(rowsOf[row.Convo], row)
	}
	for _, r := range readers {
		readersOf[r.Convo] = append(readersOf[r.Convo], r)
	}
	unread := map[string]*persistence.UnreadErasures{}
	var walks pgx.Batch
	for convo, rows := range rowsOf {
		u := persistence.NewUnreadErasures(rows, readersOf[convo])
		if unread[convo] = u; u.NeedsLog() {
			walks.Queue(countedSinceSQL, pgx.NamedArgs{"convo": convo, "seq": u.Oldest()}).Query(eachRow(func(r pgx.Rows) error {
				var id, sender string
				err := r.Scan(&id, &sender)
				u.Visit(id, sender)
				return err
			}))
		}
	}
	if walks.Len() > 0 {
		err = e.conn.SendBatch(ctx, &walks).Close()
	}
	return unread, err
}
