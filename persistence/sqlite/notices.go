package sqlite

import (
	"context"
	"database/sql"

	"catbird/conversation"
	"catbird/persistence"
)

const (
	selectNoticeSender = `SELECT coalesce(catbird_replaced_by, '') <> '',
		(SELECT count(*) FROM catbird_notices INDEXED BY catbird_notices_own_late
			WHERE convo_id = ?1 AND late AND NOT passed_on AND account = ?2 AND id <> ?3)
		FROM conversations WHERE id = ?1`

	insertNotice = `INSERT INTO catbird_notices (convo_id, kind, id, sender_did, account, by_admin, seq, data, created_at, late, passed_on, sent_at)
		VALUES (@convo, @kind, @id, @sender, @account, @admin, @seq, @data, @now, @late, @passed_on, @sent_at)
		ON CONFLICT (convo_id, kind, id) DO UPDATE SET late = true, passed_on = excluded.passed_on, created_at = excluded.created_at
		WHERE excluded.late AND NOT catbird_notices.late RETURNING late`

	trimTimers = `DELETE FROM catbird_notices WHERE rowid IN (SELECT rowid FROM catbird_notices INDEXED BY catbird_notices_account
		WHERE account = ?2 AND convo_id = ?1 AND kind = 'timer' ORDER BY created_at DESC LIMIT -1 OFFSET ?3)`

	selectNotices = `SELECT sender_did, by_admin, data, created_at, sent_at FROM catbird_notices
		WHERE convo_id = @convo AND kind = @kind AND id > @after
			AND (@active OR seq <= @last OR sent_at <= (SELECT left_at FROM members WHERE convo_id = @convo AND member_did = @caller))
		ORDER BY id LIMIT @limit`

	deleteNotices = `DELETE FROM catbird_notices WHERE rowid IN (
		SELECT rowid FROM catbird_notices WHERE kind = 'deletion' AND created_at <= ?1 ORDER BY created_at LIMIT ?2)`
)

// PutNotice stores a notice.
func (s *Store) PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n persistence.Notice) (rev int64, err error) {
	account := conversation.Account(n.Sender)
	err = s.write(ctx, "store a notice", func(c *conn) error {
		rev = 0
		seq, late, err := admitNotice(c, convo, kind, n)
		if err != nil {
			return err
		}
		if err := c.takeRoom(len(n.Data)); err != nil {
			return err
		}
		isNew, err := c.row(insertNotice, sql.Named("convo", convo), sql.Named("kind", string(kind)), sql.Named("id", n.ID()),
			sql.Named("sender", n.Sender), sql.Named("account", account), sql.Named("admin", n.Admin), sql.Named("passed_on", n.PassedOnBy != ""),
			sql.Named("seq", seq), sql.Named("data", n.Data), sql.Named("late", late), sql.Named("sent_at", microsOrNull(n.SentAt)), namedNow()).found(&late)
		switch {
		case err != nil || !isNew:
			return err
		case late:
			return c.row(`UPDATE conversations SET catbird_rev = catbird_rev + 1 WHERE id = ?1 RETURNING catbird_rev`, convo).scan(&rev)
		}
		_, err = c.exec(trimTimers, convo, account, conversation.MaxTimerNotices)
		return err
	})
	return rev, err
}

// admitNotice returns the end of the log as the caller sees it, or why the caller cannot store a notice.
func admitNotice(c *conn, convo string, kind conversation.NoticeKind, n persistence.Notice) (seq int64, late bool, err error) {
	a, err := readAccess(c, convo, n.Caller())
	if err != nil {
		return 0, false, err
	}
	sender := persistence.NoticeSender{Active: a.active, Locked: a.locked}
	if err := c.row(selectNoticeSender, convo, conversation.Account(n.Sender), n.ID()).scan(&sender.Replaced, &sender.Late); err != nil {
		return 0, false, err
	}
	late, err = sender.Admit(kind, n)
	return a.last, late, err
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
			var sentAt sql.NullInt64
			err := rows.Scan(&n.Sender, &n.Admin, &n.Data, &at, &sentAt)
			n.CreatedAt, n.SentAt = fromMicros(at), fromNullMicros(sentAt)
			notices = append(notices, n)
			return err
		}, selectNotices, sql.Named("convo", q.Convo), sql.Named("kind", string(q.Kind)), sql.Named("after", q.After),
			sql.Named("caller", q.Caller), sql.Named("active", a.active), sql.Named("last", a.last), sql.Named("limit", q.Limit))
	})
	return notices, err
}

// StampKey returns the secret for the stamps of deletions.
func (s *Store) StampKey(ctx context.Context) (key []byte, err error) {
	err = s.query(ctx, "read the key for stamps", func(c *conn) error { return c.row(`SELECT key FROM catbird_stamp_key`).scan(&key) })
	return key, err
}
