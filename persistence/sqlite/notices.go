package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	isReplaced = `SELECT coalesce(catbird_replaced_by, '') <> '' FROM conversations WHERE id = ?1`

	selectNotices = `SELECT sender_did, by_admin, data, created_at FROM catbird_notices
		WHERE convo_id = @convo AND kind = @kind AND id > @after AND (@active OR seq <= @last) ORDER BY id LIMIT @limit`

	selectTimerTimes = `SELECT j.value, (SELECT max(created_at) FROM catbird_notices WHERE convo_id = j.value AND kind = 'timer') AS at
		FROM json_each(?1) j WHERE at IS NOT NULL`

	deleteNotices = `DELETE FROM catbird_notices WHERE rowid IN (
		SELECT rowid FROM catbird_notices WHERE kind = 'deletion' AND created_at <= ?1 ORDER BY created_at LIMIT ?2)`
)

var putNotice = []string{
	`INSERT INTO catbird_notices (convo_id, kind, id, sender_did, account, by_admin, seq, data, created_at)
		VALUES (@convo, @kind, @id, @sender, @account, @admin, @seq, @data, @now) ON CONFLICT DO NOTHING`,
	`DELETE FROM catbird_notices WHERE rowid IN (SELECT rowid FROM catbird_notices INDEXED BY catbird_notices_account
		WHERE account = @account AND convo_id = @convo AND kind = 'timer' ORDER BY created_at DESC LIMIT -1 OFFSET @kept)`,
}

// PutNotice stores a notice.
func (s *Store) PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n persistence.Notice) error {
	return s.write(ctx, "store a notice", func(c *conn) error {
		seq, err := admitNotice(c, convo, kind, n.Sender)
		if err != nil {
			return err
		}
		if err := c.takeRoom(len(n.Data)); err != nil {
			return err
		}
		_, err = execAll(c, putNotice, sql.Named("convo", convo), sql.Named("kind", string(kind)), sql.Named("id", n.ID()),
			sql.Named("sender", n.Sender), sql.Named("account", conversation.Account(n.Sender)), sql.Named("admin", n.Admin),
			sql.Named("seq", seq), sql.Named("data", n.Data), sql.Named("kept", conversation.MaxTimerNotices), namedNow())
		return err
	})
}

// admitNotice returns the end of the log, or why the sender cannot store a notice.
func admitNotice(c *conn, convo string, kind conversation.NoticeKind, sender string) (seq int64, err error) {
	a, err := readAccess(c, convo, sender)
	switch {
	case err != nil:
		return 0, err
	case !a.active:
		return 0, notMember()
	case a.locked:
		return 0, conversation.ErrNotAccepted
	}
	var replaced bool
	if err = c.row(isReplaced, convo).scan(&replaced); replaced && kind == conversation.NoticeTimer {
		return 0, conversation.ErrTimerReplaced
	}
	return a.last, err
}

// Notices returns a page of notices.
func (s *Store) Notices(ctx context.Context, q persistence.NoticesQuery) (notices []persistence.Notice, err error) {
	err = s.snapshot(ctx, "read notices", func(c *conn) error {
		a, err := readAccess(c, q.Convo, q.Caller)
		if err != nil {
			return err
		}
		if a.locked {
			return conversation.ErrNotAccepted
		}
		return c.eachRow(func(rows *sql.Rows) error {
			var n persistence.Notice
			var at int64
			err := rows.Scan(&n.Sender, &n.Admin, &n.Data, &at)
			n.CreatedAt = fromMicros(at)
			notices = append(notices, n)
			return err
		}, selectNotices, sql.Named("convo", q.Convo), sql.Named("kind", string(q.Kind)), sql.Named("after", q.After),
			sql.Named("active", a.active), sql.Named("last", a.last), sql.Named("limit", q.Limit))
	})
	return notices, err
}

// TimerTimes returns when the newest timer of each conversation was stored.
func (s *Store) TimerTimes(ctx context.Context, convos []string) (map[string]time.Time, error) {
	times := map[string]time.Time{}
	err := s.query(ctx, "read the times of timers", func(c *conn) error {
		return c.eachRow(func(rows *sql.Rows) error {
			var convo string
			var at int64
			err := rows.Scan(&convo, &at)
			times[convo] = fromMicros(at)
			return err
		}, selectTimerTimes, jsonList(convos))
	})
	return times, err
}
