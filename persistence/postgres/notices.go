package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	// noticeSenderSQL has one row if the conversation exists. Its columns are the fields of a noticeSender.
	noticeSenderSQL = `
SELECT m.member_did IS NOT NULL AND m.left_at IS NULL AS active, ` + memberLocked + ` AS locked,
	@kind::text = 'timer' AND coalesce(c.catbird_replaced_by, '') <> '' AS ended, ` + currentSeq + ` AS seq
FROM conversations c LEFT JOIN members m ON m.convo_id = c.id AND m.member_did = @sender WHERE c.id = @convo`

	insertNoticeSQL = `
WITH s AS (` + noticeSenderSQL + `), stored AS (
	INSERT INTO catbird_notices (convo_id, kind, id, sender_did, account, by_admin, seq, data, created_at)
	SELECT @convo::text, @kind::text, @id::text, @sender::text, @account::text, @admin::boolean, s.seq, @data::bytea, clock_timestamp()
	FROM s WHERE s.active AND NOT s.locked AND NOT s.ended ON CONFLICT DO NOTHING
)
SELECT active, locked, ended FROM s`

	trimTimersSQL = `
DELETE FROM catbird_notices WHERE convo_id = @convo AND kind = 'timer' AND id = ANY(ARRAY(
	SELECT id FROM catbird_notices WHERE account = @account AND convo_id = @convo AND kind = 'timer' ORDER BY created_at DESC OFFSET @kept))`

	noticesSQL = `
WITH h AS MATERIALIZED ({head})
SELECT h.known, h.locked, coalesce(n.sender_did, ''), n.by_admin IS TRUE, n.data, coalesce(n.created_at, now())
FROM h LEFT JOIN LATERAL (
	SELECT * FROM catbird_notices n WHERE n.convo_id = $1 AND n.kind = $3 AND n.id > $4 AND (h.left_at IS NULL OR n.seq <= h.last)
	ORDER BY n.id LIMIT $5
) n ON h.known
ORDER BY n.id`

	timerTimesSQL = `
SELECT u.convo, t.at FROM unnest(@convos::text[]) u (convo)
CROSS JOIN LATERAL (SELECT max(created_at) AS at FROM catbird_notices WHERE convo_id = u.convo AND kind = 'timer') t WHERE t.at IS NOT NULL`

	deleteNoticesSQL = `
DELETE FROM catbird_notices WHERE ctid = ANY(ARRAY(SELECT ctid FROM catbird_notices
	WHERE kind = 'deletion' AND created_at <= now() - make_interval(secs => @seconds) ORDER BY created_at LIMIT @limit))`
)

var noticesText = fill(noticesSQL, "head", fill(headSQL, "current_seq", currentSeq, "unread", "0", "legacy_rows", legacyRows))

// noticeSender is what decides whether an account can store a notice.
type noticeSender struct{ Active, Locked, Ended bool }

// PutNotice stores a notice. It locks the conversation, so that the sender cannot leave in the meantime.
func (s *Store) PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n persistence.Notice) error {
	args := pgx.NamedArgs{
		"convo": convo, "kind": string(kind), "id": n.ID(), "sender": n.Sender, "account": conversation.Account(n.Sender),
		"admin": n.Admin, "data": n.Data, "kept": conversation.MaxTimerNotices,
	}
	var found []noticeSender
	err := s.pipeline(ctx, s.main, "store a notice", changes, func(b *pgx.Batch) {
		found = nil
		b.Queue(lockSQL, []string{convo})
		b.Queue(insertNoticeSQL, args).Query(collectInto(&found))
		b.Queue(trimTimersSQL, args)
	})
	switch {
	case err != nil:
		return err
	case len(found) == 0:
		return convoNotFound()
	case !found[0].Active:
		return notMember()
	case found[0].Locked:
		return conversation.ErrNotAccepted
	case found[0].Ended:
		return conversation.ErrTimerReplaced
	}
	return nil
}

// Notices returns a page of notices.
func (s *Store) Notices(ctx context.Context, q persistence.NoticesQuery) ([]persistence.Notice, error) {
	var notices []persistence.Notice
	var exists, known, locked bool
	err := s.queryRows(ctx, s.main, "read notices", noticesText, []any{q.Convo, q.Caller, string(q.Kind), q.After, q.Limit},
		func() { notices, exists = nil, false }, func(r pgx.Rows) error {
			var n persistence.Notice
			err := r.Scan(&known, &locked, &n.Sender, &n.Admin, &n.Data, &n.CreatedAt)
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

// TimerTimes returns when the newest timer of each conversation was stored.
func (s *Store) TimerTimes(ctx context.Context, convos []string) (map[string]time.Time, error) {
	type row struct {
		Convo string
		At    time.Time
	}
	rows, err := selectAll[row](ctx, s, "read the times of timers", reads, timerTimesSQL, pgx.NamedArgs{"convos": convos})
	times := make(map[string]time.Time, len(rows))
	for _, r := range rows {
		times[r.Convo] = r.At
	}
	return times, err
}
