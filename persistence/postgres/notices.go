package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype/zeronull"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// noticeSenderSQL has one row if the conversation exists. Its columns are the fields of a noticeSender.
	noticeSenderSQL = `
SELECT m.member_did IS NOT NULL, m.left_at IS NULL, ` + memberLocked + `, coalesce(c.catbird_replaced_by, '') <> '',
	(SELECT count(*) FROM catbird_notices WHERE convo_id = @convo AND late AND NOT passed_on AND account = @account AND id <> @id)
FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = @caller WHERE c.id = @convo`

	insertNoticeSQL = `
WITH stored AS (
	INSERT INTO catbird_notices (convo_id, kind, id, sender_did, account, by_admin, seq, data, created_at, late, passed_on, sent_at)
	SELECT c.id, @kind::text, @id::text, @sender::text, @account::text, @admin::boolean,
		CASE WHEN m.left_at IS NULL THEN ` + currentSeq + ` ELSE coalesce(m.catbird_left_seq, 0) END,
		@data::bytea, clock_timestamp(), @late::boolean, @passed_on::boolean, @sent_at::timestamptz
	FROM conversations c JOIN members m ON m.convo_id = c.id AND m.member_did = @caller WHERE c.id = @convo
	ON CONFLICT (convo_id, kind, id) DO UPDATE SET late = true, passed_on = excluded.passed_on, created_at = excluded.created_at
	WHERE excluded.late AND NOT catbird_notices.late RETURNING late
)
UPDATE conversations SET catbird_rev = coalesce(catbird_rev, 0) + 1 WHERE id = @convo AND (SELECT late FROM stored) RETURNING catbird_rev`

	trimTimersSQL = `
DELETE FROM catbird_notices WHERE convo_id = @convo AND kind = 'timer' AND id = ANY(ARRAY(
	SELECT id FROM catbird_notices WHERE account = @account AND convo_id = @convo AND kind = 'timer' ORDER BY created_at DESC OFFSET @kept))`

	noticesSQL = `
WITH h AS MATERIALIZED ({head})
SELECT h.known, h.locked, coalesce(n.sender_did, ''), n.by_admin IS TRUE, n.data, coalesce(n.created_at, now()), n.sent_at
FROM h LEFT JOIN LATERAL (
	SELECT * FROM catbird_notices n WHERE n.convo_id = $1 AND n.kind = $3 AND n.id > $4
		AND (h.left_at IS NULL OR n.seq <= h.last OR n.sent_at <= h.left_at)
	ORDER BY n.id LIMIT $5
) n ON h.known
ORDER BY n.id`

	stampKeySQL = `SELECT key FROM catbird_stamp_key`

	deleteNoticesSQL = `
DELETE FROM catbird_notices WHERE ctid = ANY(ARRAY(SELECT ctid FROM catbird_notices
	WHERE kind = 'deletion' AND created_at <= now() - make_interval(secs => @seconds) ORDER BY created_at LIMIT @limit))`
)

var noticesText = fill(noticesSQL, "head", fill(headSQL, "current_seq", currentSeq, "unread", "0", "legacy_rows", legacyRows))

type noticeSender struct {
	Known bool
	persistence.NoticeSender
}

// PutNotice stores a notice. It locks the conversation, so that the sender cannot leave in the meantime.
func (s *Store) PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n persistence.Notice) (rev int64, err error) {
	if _, err := s.requirePrepared(); err != nil {
		return 0, err
	}
	args := pgx.NamedArgs{
		"convo": convo, "kind": string(kind), "id": n.ID(), "sender": n.Sender, "account": conversation.Account(n.Sender),
		"admin": n.Admin, "data": n.Data, "kept": conversation.MaxTimerNotices, "caller": n.Caller(), "passed_on": n.PassedOnBy != "",
		"sent_at": zeronull.Timestamptz(n.SentAt),
	}
	err = s.transaction(ctx, "store a notice", func(ctx context.Context, conn *pgx.Conn) error {
		var found []noticeSender
		err := send(ctx, conn, func(b *pgx.Batch) {
			b.Queue("BEGIN")
			b.Queue(lockSQL, []string{convo})
			b.Queue(noticeSenderSQL, args).Query(collectInto(&found))
		})
		switch {
		case err != nil:
			return &uncommittedError{reads, err}
		case len(found) == 0:
			return convoNotFound()
		case !found[0].Known:
			return notMember()
		}
		if args["late"], err = found[0].Admit(kind, n); err != nil {
			return err
		}
		return send(ctx, conn, func(b *pgx.Batch) {
			b.Queue(insertNoticeSQL, args).Query(eachRow(func(r pgx.Rows) error { return r.Scan(&rev) }))
			b.Queue(trimTimersSQL, args)
			b.Queue("COMMIT")
		})
	})
	return rev, err
}

// Notices returns a page of notices.
func (s *Store) Notices(ctx context.Context, q persistence.NoticesQuery) ([]persistence.Notice, error) {
	var notices []persistence.Notice
	var exists, known, locked bool
	err := s.queryRows(ctx, s.main, "read notices", noticesText, []any{q.Convo, q.Caller, string(q.Kind), q.After, q.Limit},
		func() { notices, exists = nil, false }, func(r pgx.Rows) error {
			var n persistence.Notice
			err := r.Scan(&known, &locked, &n.Sender, &n.Admin, &n.Data, &n.CreatedAt, (*zeronull.Timestamptz)(&n.SentAt))
			if exists = true; n.Data != nil {
				notices = append(notices, n)
			}
			return err
		})
	switch {
	case err != nil:
		return nil, err
	case !exists:
		return nil, convoNotFound()
	case !known:
		return nil, notMember()
	case locked:
		return nil, conversation.ErrNotAccepted
	}
	return notices, nil
}

// StampKey returns the secret for the stamps of deletions.
func (s *Store) StampKey(ctx context.Context) (key []byte, err error) {
	err = s.queryRow(ctx, s.main, "read the key for stamps", reads, stampKeySQL, nil, func(row pgx.Row) error { return row.Scan(&key) })
	return key, err
}
