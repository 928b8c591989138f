package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// A tombstone has the expires_at 0. A disappearing message has an early expires_at, and the end of
// the normal retention in catbird_kept_until. Between its expiry and the next cleanup, readers treat
// it as a tombstone.

// nowMicros is the current time in the stored form.
const nowMicros = `(unixepoch('subsec') * 1000000)`

// hasDisappeared is true if t, a row of messages, has disappeared but is still in the stored counts.
const hasDisappeared = `t.catbird_kept_until IS NOT NULL AND t.catbird_silent IS NULL AND t.expires_at <= ` + nowMicros

// disappearedUnread is the number of unread messages of m, a row of members, in c, its conversation,
// that have disappeared. If the member's position is unknown, it reads the log back to them.
const disappearedUnread = `CASE WHEN ` + readSeq + ` IS NOT NULL
	THEN (SELECT count(*) FROM messages t INDEXED BY catbird_messages_disappearing
		WHERE t.convo_id = c.id AND ` + hasDisappeared + ` AND t.seq > m.catbird_read_seq AND t.sender_did IS NOT m.member_did)
	WHEN EXISTS (SELECT 1 FROM messages t INDEXED BY catbird_messages_disappearing WHERE t.convo_id = c.id AND ` + hasDisappeared + `)
	THEN (SELECT count(*) FROM (
		SELECT t.catbird_kept_until, t.expires_at, row_number() OVER (ORDER BY t.seq DESC) AS n FROM messages t
		WHERE t.convo_id = c.id AND t.message_type = 'app' AND t.catbird_silent IS NULL AND t.sender_did IS NOT m.member_did
			AND t.seq >= (SELECT min(d.seq) FROM messages d INDEXED BY catbird_messages_disappearing WHERE d.convo_id = c.id
				AND d.catbird_kept_until IS NOT NULL AND d.catbird_silent IS NULL AND d.expires_at <= ` + nowMicros + `)
	) g WHERE g.catbird_kept_until IS NOT NULL AND g.expires_at <= ` + nowMicros + ` AND g.n <= ` + memberUnread + `)
	ELSE 0 END`

// shownUnread is the unread count that clients receive.
const shownUnread = `(` + memberUnread + ` - ` + disappearedUnread + `)`

// erasableColumns are followed by the prefix.
const erasableColumns = `id, convo_id, coalesce(sender_did, ''), message_type, seq, catbird_silent IS NOT NULL`

// selectErasable takes the size of the prefix as ?2.
const selectErasable = `SELECT ` + erasableColumns + `, substr(ciphertext, 1, ?2) FROM messages `

func erasableFields(e *persistence.Erasable) []any {
	return []any{&e.ID, &e.Convo, &e.Sender, &e.Kind, &e.Seq, &e.Silent, &e.Prefix}
}

func readerFields(r *persistence.Reader) []any { return []any{&r.DID, &r.Convo, &r.Count, &r.Position} }

// DeleteMessages turns messages into tombstones.
func (s *Store) DeleteMessages(ctx context.Context, d persistence.Deletion) error {
	return s.write(ctx, "delete messages", func(c *conn) error {
		if err := checkActive(c, d.Convo, d.Caller); err != nil {
			return err
		}
		rows, err := findDeleted(c, d)
		if err != nil {
			return err
		}
		if rows, err = d.Check(rows); err != nil || len(rows) == 0 {
			return err
		}
		if err := retract(c, d, rows); err != nil || d.Edited {
			return err
		}
		return erase(c, d.Convo, rows)
	})
}

// findDeleted returns the rows that a deletion selects.
func findDeleted(c *conn, d persistence.Deletion) (rows []persistence.Erasable, err error) {
	if d.Sent.Sender != "" {
		args := sentRangeArgs(d.Sent, sql.Named("prefix", persistence.PrefixSize), sql.Named("before", micros(d.Before)))
		return selectAll(c, erasableFields, sentMessages+` AND +created_at < @before`, args...)
	}
	for _, seq := range d.Seqs {
		found, err := selectAll(c, erasableFields, selectErasable+whereNotExpired+`AND seq = ?4`, d.Convo, persistence.PrefixSize, micros(time.Now()), seq)
		if err != nil {
			return nil, err
		}
		rows = append(rows, found...)
	}
	return rows, nil
}

// erase turns rows of one conversation into tombstones.
func erase(c *conn, convo string, rows []persistence.Erasable) error {
	if err := discountUnread(c, convo, rows); err != nil {
		return err
	}
	for _, row := range rows {
		if err := detach(c, convo, row.Seq); err != nil {
			return err
		}
		tag, err := row.ReportTag(func() (whole []byte, err error) {
			err = c.row(`SELECT ciphertext FROM messages WHERE id = ?1`, row.ID).scan(&whole)
			return whole, err
		})
		if err != nil {
			return err
		}
		_, err = c.exec(`
			UPDATE messages SET ciphertext = x'', catbird_embed_type = NULL, catbird_embed_uri = NULL, catbird_client_id = NULL, catbird_digest = NULL,
				catbird_report_tag = nullif(?2, x''), catbird_silent = 1, catbird_kept_until = coalesce(catbird_kept_until, expires_at, ?3), expires_at = 0
			WHERE id = ?1 AND expires_at IS NOT 0`, row.ID, blob(tag), micros(conversation.KeptForever))
		if err != nil {
			return err
		}
	}
	return nil
}

// discountUnread counts rows as read by the members who have not read them.
func discountUnread(c *conn, convo string, rows []persistence.Erasable) error {
	if err := updateUnread(c, convo); err != nil {
		return err
	}
	if err := findPositions(c, convo); err != nil {
		return err
	}
	readers, err := selectAll(c, readerFields, `
		SELECT m.member_did, c.id, `+memberUnread+` AS unread, `+readSeq+` FROM conversations c JOIN members m ON m.convo_id = c.id
		WHERE c.id = ?1 AND m.left_at IS NULL AND unread > 0`, convo)
	if err != nil {
		return err
	}
	counts, err := countUnread(c, convo, rows, readers)
	if err != nil {
		return err
	}
	for did, n := range counts {
		_, err := c.exec(`UPDATE members SET catbird_read = catbird_read + ?3, catbird_read_count = catbird_read_count + ?3
			WHERE convo_id = ?1 AND member_did = ?2`, convo, did, n)
		if err != nil {
			return err
		}
	}
	return nil
}

// countUnread returns how many of rows each reader has not read.
func countUnread(c *conn, convo string, rows []persistence.Erasable, readers []persistence.Reader) (map[string]int64, error) {
	erasures := persistence.NewUnreadErasures(rows, readers)
	if !erasures.NeedsLog() {
		return erasures.Counts, nil
	}
	return erasures.Counts, c.eachRow(func(r *sql.Rows) error {
		var id, sender string
		err := r.Scan(&id, &sender)
		erasures.Visit(id, sender)
		return err
	}, `SELECT id, coalesce(sender_did, '') FROM messages
		WHERE convo_id = ?1 AND seq >= ?2 AND message_type = 'app' AND catbird_silent IS NULL ORDER BY seq DESC`, convo, erasures.Oldest())
}

// eraseDisappeared turns the disappearing messages among the next expired ones into tombstones.
func eraseDisappeared(c *conn, until int64, batch int) (int64, error) {
	found, err := selectAll(c, erasableFields, selectErasable+`
		WHERE catbird_no IN (SELECT catbird_no FROM messages WHERE expires_at BETWEEN 1 AND ?1 ORDER BY expires_at LIMIT ?3)
			AND catbird_kept_until IS NOT NULL`, until, persistence.PrefixSize, batch)
	if err != nil {
		return 0, err
	}
	byConvo := map[string][]persistence.Erasable{}
	for _, e := range found {
		byConvo[e.Convo] = append(byConvo[e.Convo], e)
	}
	for convo, rows := range byConvo {
		if err := erase(c, convo, rows); err != nil {
			return 0, err
		}
	}
	return int64(len(found)), nil
}

const deleteOldTombstones = `DELETE FROM messages WHERE catbird_no IN (
		SELECT catbird_no FROM messages INDEXED BY catbird_messages_kept
		WHERE catbird_kept_until <= ?1 AND catbird_silent AND expires_at = 0 ORDER BY catbird_kept_until LIMIT ?2)
	RETURNING convo_id, coalesce(seq, 0)`

// notifiable is true if g, a row of messages, is worth a push notification.
const notifiable = `g.message_type = 'app' AND g.catbird_silent IS NULL AND (g.expires_at IS NULL OR g.expires_at > ` + nowMicros + `)`

// LatestMessages returns the newest messages up to a seq that are worth a push notification.
func (s *Store) LatestMessages(ctx context.Context, convos []string, seqs []int64) ([][]persistence.RecentMessage, error) {
	out := make([][]persistence.RecentMessage, len(convos))
	err := s.query(ctx, "read latest messages", func(c *conn) (err error) {
		for i, convo := range convos {
			if out[i], err = latestMessages(c, convo, seqs[i]); err != nil {
				return err
			}
		}
		return nil
	})
	return out, err
}

func latestMessages(c *conn, convo string, seq int64) (found []persistence.RecentMessage, err error) {
	err = c.eachRow(func(rows *sql.Rows) error {
		m := persistence.RecentMessage{Convo: convo}
		var at int64
		if err := rows.Scan(&m.Sender, &m.Seq, &at); err != nil {
			return err
		}
		if m.At = fromMicros(at); len(found) == 0 || m.Sender != found[0].Sender {
			found = append(found, m)
		}
		if m.Seq == seq || len(found) == 2 {
			return errStop
		}
		return nil
	}, `SELECT coalesce(g.sender_did, ''), g.seq, g.created_at FROM messages g
		WHERE g.convo_id = ?1 AND g.seq <= ?2 AND g.seq > ?2 - ?3 AND `+notifiable+` ORDER BY g.seq DESC`, convo, seq, persistence.RecentMessagesDepth)
	return found, err
}
