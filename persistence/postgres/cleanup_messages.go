package postgres

import (
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	// expiredSQL finds the messages that expired first. Starting at @from skips the index entries of
	// the rows that earlier batches deleted, which stay until the next vacuum. It also skips tombstones.
	expiredSQL = `
SELECT m.id, m.convo_id, m.expires_at, now(),
	m.catbird_v IS NOT NULL AND m.seq > (SELECT coalesce(c.catbird_folded_seq, 0) FROM conversations c WHERE c.id = m.convo_id),
	m.catbird_kept_until IS NOT NULL
FROM messages m WHERE m.expires_at IS NOT NULL AND m.message_type = 'app' AND m.expires_at BETWEEN @from AND now()
ORDER BY m.expires_at LIMIT @limit`

	// expiresWithCommit is [conversation.ExpiresWithCommit].
	expiresWithCommit = `'9999-01-01 00:00:00+00'::timestamptz`

	// trimExpiredSQL deletes messages that are included in unread counts. It finds the rows by ID,
	// because the index on expires_at would scan all expired rows.
	trimExpiredSQL = `
WITH gone AS (
	DELETE FROM messages m WHERE m.id = ANY(@ids::text[]) AND m.message_type = 'app' AND coalesce(m.expires_at, 'infinity') <= now()
		AND (m.catbird_v IS NULL
			OR coalesce(m.seq <= (SELECT coalesce(c.catbird_folded_seq, 0) FROM conversations c WHERE c.id = m.convo_id), true))
	RETURNING m.convo_id, coalesce(m.seq, 0) AS seq
), ` + noteTrimmed

	// trimCommitsSQL deletes old commits, except the newest one of a conversation. It also deletes the group states
	// that preceded those commits.
	trimCommitsSQL = `
WITH gone AS (
	DELETE FROM messages m WHERE m.id = ANY(@ids::text[]) AND m.message_type = 'commit'
		AND m.created_at <= now() - make_interval(secs => @seconds)
		AND m.epoch < (SELECT ` + newestCommit + ` FROM conversations c WHERE c.id = m.convo_id)
	RETURNING m.convo_id, coalesce(m.seq, 0) AS seq
), past AS (
	DELETE FROM catbird_past_groups p WHERE p.convo_id = ANY(ARRAY(SELECT DISTINCT convo_id FROM gone))
		AND EXISTS (SELECT FROM gone g WHERE g.convo_id = p.convo_id AND g.seq > p.seq)
), ` + noteTrimmed

	// noteTrimmed records the highest deleted seq, so that the gap is not reported as damage. The
	// array rules out a hash or merge join, which would read all conversations.
	noteTrimmed = `noted AS (
	UPDATE conversations c SET catbird_trimmed_seq = greatest(c.catbird_trimmed_seq, top.seq)
	FROM (SELECT convo_id, max(seq) AS seq FROM gone GROUP BY convo_id) top WHERE c.id = ANY(ARRAY[top.convo_id])
)
SELECT count(*) FROM gone`
)

// expiredMessages is a batch of expired messages.
type expiredMessages struct {
	ids         []string
	convos      map[string]bool
	uncounted   map[string]bool     // conversations whose unread counts do not yet include all of these messages
	disappeared map[string][]string // the IDs of disappearing messages, by conversation; ids omits them
	rows        int
	until       time.Time     // when the last of these messages expired
	overdue     time.Duration // how long ago that was
}

func (e *expiredMessages) scan(rows pgx.Rows) error {
	var id, convo string
	var now time.Time
	var uncounted *bool
	var disappeared bool
	if err := rows.Scan(&id, &convo, &e.until, &now, &uncounted, &disappeared); err != nil {
		return err
	}
	e.rows, e.overdue = e.rows+1, now.Sub(e.until)
	if disappeared {
		e.disappeared[convo] = append(e.disappeared[convo], id)
		return nil
	}
	e.ids, e.convos[convo] = append(e.ids, id), true
	if uncounted != nil && *uncounted {
		e.uncounted[convo] = true
	}
	return nil
}

// deleteMessages deletes expired messages. It first includes them in the unread counts.
func (c *cleanup) deleteMessages() error {
	from := c.s.swapExpiredFrom(time.Time{})
	if from.IsZero() {
		from = persistence.TombstoneExpiry.Add(time.Microsecond)
	}
	var found expiredMessages
	err := c.sendWithRetry("find expired messages", func(b *pgx.Batch) {
		found = expiredMessages{convos: map[string]bool{}, uncounted: map[string]bool{}, disappeared: map[string][]string{}}
		b.Queue(expiredSQL, pgx.NamedArgs{"from": from, "limit": c.batch}).Query(eachRow(found.scan))
	})
	if err != nil || found.rows == 0 {
		return err
	}
	erased, err := c.eraseDisappeared(found.disappeared)
	if err != nil {
		return err
	}
	if err := c.updateUnread(slices.Collect(maps.Keys(found.uncounted))); err != nil {
		return err
	}
	c.counts.Messages, err = c.deleteRows(trimExpiredSQL, found.convos, pgx.NamedArgs{"ids": found.ids})
	if c.counts.Messages += erased; err == nil && found.rows == c.batch {
		c.counts.Backlog = found.overdue
		if c.counts.Messages > 0 {
			c.counts.More = true
			c.s.swapExpiredFrom(found.until)
		}
	}
	return err
}

// swapExpiredFrom sets where the next batch of expired messages starts, and returns the earlier value.
func (s *Store) swapExpiredFrom(next time.Time) (from time.Time) {
	s.expiredMu.Lock()
	defer s.expiredMu.Unlock()
	from, s.expiredFrom = s.expiredFrom, next
	return from
}

// deleteRows deletes rows of the log while their conversations are locked.
func (c *cleanup) deleteRows(sql string, convos map[string]bool, args pgx.NamedArgs) (n int64, err error) {
	err = c.sendWithRetry("delete old messages", func(b *pgx.Batch) {
		b.Queue(lockSQL, slices.Collect(maps.Keys(convos)))
		b.Queue(sql, args).QueryRow(func(row pgx.Row) error { return row.Scan(&n) })
	})
	return n, err
}
