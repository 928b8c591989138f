package sqlite

import (
	"context"
	"database/sql"
	"math"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Messages returns a page of the log. It contains at most conversation.MaxResponseBytes bytes
// of ciphertext, but at least one message.
func (s *Store) Messages(ctx context.Context, q persistence.MessagesQuery) (persistence.MessagesPage, error) {
	var p persistence.MessagesPage
	err := s.snapshot(ctx, "read messages", func(c *conn) (err error) {
		p, err = messagesPage(c, q)
		return err
	})
	if err != nil {
		return persistence.MessagesPage{}, err
	}
	return p, nil
}

func messagesPage(c *conn, q persistence.MessagesQuery) (persistence.MessagesPage, error) {
	a, err := readAccess(c, q.Convo, q.Caller)
	if err != nil {
		return persistence.MessagesPage{}, err
	}
	if a.locked && (!q.Preview || !a.direct) {
		return persistence.MessagesPage{}, conversation.ErrNotAccepted
	}
	p := persistence.MessagesPage{LastSeq: a.last, Unread: a.unread > 0}
	b := pageBuilder{limit: q.Limit, bytes: conversation.MaxResponseBytes}
	newest := q.SinceSeq == nil && q.SinceID == ""
	var since int64
	if !newest {
		if since, err = startSeq(c, q, a.last); err != nil {
			return persistence.MessagesPage{}, err
		}
	}
	if p.Periods, err = readPeriods(c, q.Convo, q.Caller, a, since); err != nil {
		return persistence.MessagesPage{}, err
	}
	rows := selectMessage + whereNotExpired
	if q.Tombstones {
		rows = selectWithTombstones
	}
	periods, text := slices.All(p.Periods), rows+`AND seq > ?5 AND seq <= ?2 ORDER BY seq LIMIT ?4`
	if newest {
		periods, text = slices.Backward(p.Periods), rows+`AND seq > ?5 AND seq <= ?2 ORDER BY seq DESC LIMIT ?4`
	}
	for _, period := range periods {
		if err := c.eachRow(b.add, text, q.Convo, period.To, micros(time.Now()), q.Limit+1, max(since, period.From-1)); err != nil {
			return persistence.MessagesPage{}, err
		}
		if b.more {
			break
		}
	}
	if newest {
		slices.Reverse(b.messages)
	}
	p.Messages, p.More = b.messages, b.more && !newest
	return p, nil
}

// whereNotExpired is a WHERE clause that omits application messages that have expired by ?3.
const whereNotExpired = ` WHERE convo_id = ?1 AND (message_type = 'commit' OR expires_at IS NULL OR expires_at > ?3) `

func startSeq(c *conn, q persistence.MessagesQuery, last int64) (int64, error) {
	if q.SinceSeq != nil {
		return *q.SinceSeq, nil
	}
	var since int64
	found, err := c.row(`SELECT seq FROM messages WHERE id = ?1 AND convo_id = ?2 AND seq <= ?3`, q.SinceID, q.Convo, last).found(&since)
	if err == nil && !found {
		err = conversation.NewError(conversation.InvalidCursor, "sinceMessage: is not a message of this conversation")
	}
	return since, err
}

const selectMessage = `SELECT id, coalesce(sender_did, ''), message_type, epoch, coalesce(seq, 0), ciphertext, created_at,
	coalesce(catbird_embed_type, ''), coalesce(catbird_embed_uri, ''), catbird_silent IS NOT NULL, false FROM messages `

// selectWithTombstones is like selectMessage with whereNotExpired, but includes tombstones.
const selectWithTombstones = `SELECT id, coalesce(sender_did, ''), message_type, epoch, coalesce(seq, 0), iif(deleted, x'', ciphertext), created_at,
	coalesce(catbird_embed_type, ''), coalesce(catbird_embed_uri, ''), catbird_silent IS NOT NULL, deleted
	FROM (SELECT *, message_type = 'app' AND coalesce(expires_at <= ?3, false) AS deleted FROM messages)
	WHERE convo_id = ?1 AND (NOT deleted OR catbird_kept_until > ?3) `

// scanMessage scans a row of selectMessage.
func scanMessage(rows *sql.Rows) (m persistence.Message, err error) {
	var at int64
	err = rows.Scan(&m.ID, &m.Sender, &m.Kind, &m.Epoch, &m.Seq, &m.Ciphertext, &at, &m.EmbedType, &m.EmbedURI, &m.Silent, &m.Deleted)
	m.CreatedAt = fromMicros(at)
	return m, err
}

// pageBuilder collects the rows of selectMessage up to a row limit and a byte limit, but always at
// least one row. more reports whether rows were left out.
type pageBuilder struct {
	limit, bytes int
	messages     []persistence.Message
	size         int
	more         bool
}

func (b *pageBuilder) add(rows *sql.Rows) error {
	if len(b.messages) == b.limit {
		b.more = true
		return errStop
	}
	m, err := scanMessage(rows)
	if err != nil {
		return err
	}
	b.size += len(m.Ciphertext)
	if len(b.messages) > 0 && b.size > b.bytes {
		b.more = true
		return errStop
	}
	b.messages = append(b.messages, m)
	return nil
}

// Commits returns the commits in a range of epochs.
func (s *Store) Commits(ctx context.Context, q persistence.CommitsQuery) (persistence.CommitsPage, error) {
	var p persistence.CommitsPage
	err := s.snapshot(ctx, "read commits", func(c *conn) (err error) {
		p, err = commitsPage(c, q)
		return err
	})
	if err != nil {
		return persistence.CommitsPage{}, err
	}
	return p, nil
}

func commitsPage(c *conn, q persistence.CommitsQuery) (persistence.CommitsPage, error) {
	a, err := readAccess(c, q.Convo, q.Caller)
	if err != nil {
		return persistence.CommitsPage{}, err
	}
	if a.locked {
		return persistence.CommitsPage{}, conversation.ErrNotAccepted
	}
	to := int64(math.MaxInt64)
	if q.To != nil {
		if q.From > *q.To {
			return persistence.CommitsPage{}, conversation.NewError(conversation.InvalidEpochRange, "fromEpoch: is after toEpoch")
		}
		to = *q.To
	}
	b := pageBuilder{limit: q.Limit, bytes: q.MaxBytes}
	err = c.eachRow(b.add, selectMessage+`
		WHERE convo_id = ?1 AND message_type = 'commit' AND epoch BETWEEN ?2 AND ?3 AND (?4 OR seq <= ?5)
			AND (coalesce(seq, 0) >= ?7 OR EXISTS (
				SELECT 1 FROM catbird_periods p WHERE p.convo_id = ?1 AND p.member_did = ?8 AND seq BETWEEN p.from_seq AND p.to_seq))
		ORDER BY epoch, seq LIMIT ?6`,
		q.Convo, q.From, to, a.active, a.last, q.Limit+1, a.first, q.Caller)
	return persistence.CommitsPage{Commits: b.messages, More: b.more}, err
}
