package sqlite

import (
	"context"
	"database/sql"
	"math"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/sqlstore"
)

// DeleteExpired deletes one batch of each kind of expired rows. Each kind has its own
// transaction, so that other writes can run in between.
//
// Triggers keep the hash of a deleted key package that was used, and expire the proposals of a
// deleted commit.
func (s *Store) DeleteExpired(ctx context.Context, r persistence.Retention, batch int) (persistence.CleanupCounts, error) {
	if !s.cleaning.TryLock() {
		return persistence.CleanupCounts{Busy: true}, nil
	}
	defer s.cleaning.Unlock()
	batch = max(batch, 1)
	now := time.Now()
	before := func(kept time.Duration) int64 { return micros(now.Add(-kept)) }

	pending := int64(math.MinInt64)
	if r.PendingWelcomes > 0 {
		pending = before(r.PendingWelcomes)
	}

	var out persistence.CleanupCounts
	var erased, tombstones int64
	type step struct {
		operation string
		count     *int64
		do        func(*conn) (int64, error)
	}
	steps := []step{
		// Messages are deleted only after they are included in the unread counts.
		{"update unread counts", &out.UnreadUpdates, func(c *conn) (int64, error) { return updateUnclaimedUnread(c, batch) }},
		{"erase disappearing messages", &erased, func(c *conn) (int64, error) { return eraseDisappeared(c, micros(now), batch) }},
		{"delete old tombstones", &tombstones, func(c *conn) (int64, error) { return deleteLogRows(c, deleteOldTombstones, micros(now), batch) }},
		{"delete expired messages", &out.Messages, func(c *conn) (int64, error) {
			n, err := deleteLogRows(c, deleteExpiredMessages, micros(now), batch)
			if err == nil && n == int64(batch) {
				var oldest int64
				err = c.row(oldestExpiry, micros(now)).scan(&oldest)
				out.Backlog = time.Duration(micros(now)-oldest) * time.Microsecond
			}
			return n, err
		}},
		{"delete old commits", &out.Commits, func(c *conn) (int64, error) {
			if r.Commits == 0 {
				return 0, nil
			}
			return sweepCommits(c, r.SweepInterval, before(r.Commits), batch)
		}},
		{"delete key packages", &out.KeyPackages, deleteRows(deleteKeyPackages, micros(now), before(r.Requests), batch)},
		{"delete welcomes", &out.Welcomes, deleteRows(deleteWelcomes, before(r.Welcomes), pending, batch)},
		{"record absences", new(int64), deleteRows(recordAbsences, before(conversation.AbsentAfter), batch)},
	}
	for _, e := range sqlstore.Expiries(r, batch, &out) {
		steps = append(steps, step{e.Operation, e.Changed, func(c *conn) (int64, error) {
			err := c.runStatement(e.Statement, now)
			return *e.Changed, err
		}})
	}
	for _, step := range steps {
		err := s.write(ctx, step.operation, func(c *conn) (err error) {
			*step.count, err = step.do(c)
			return err
		})
		if err != nil {
			return persistence.CleanupCounts{}, err
		}
		out.More = out.More || *step.count >= int64(batch)
	}
	out.Messages += erased + tombstones
	out.More = out.More || erased > 0 // a batch also has other expired messages, so it may have been full
	return out, nil
}

const (
	// expiresWithCommit is [conversation.ExpiresWithCommit].
	expiresWithCommit = `(unixepoch('9999-01-01') * 1000000)`

	expiredMessages = `FROM messages m JOIN conversations c ON c.id = m.convo_id
			WHERE m.expires_at BETWEEN 1 AND ?1 AND m.catbird_kept_until IS NULL AND m.message_type = 'app' AND coalesce(m.seq, 0) <= c.catbird_folded_seq
			ORDER BY m.expires_at LIMIT ?2`
	deleteExpiredMessages = `DELETE FROM messages WHERE catbird_no IN (SELECT m.catbird_no ` + expiredMessages + `)
		RETURNING convo_id, coalesce(seq, 0)`
	oldestExpiry = `SELECT coalesce((SELECT expires_at FROM messages WHERE expires_at BETWEEN 1 AND ?1 AND message_type = 'app' ORDER BY expires_at LIMIT 1), ?1)`
	// deletePastGroups deletes the states whose next commit is gone, in the conversations with an id in (?1, ?2].
	deletePastGroups = `DELETE FROM catbird_past_groups AS p WHERE convo_id > ?1 AND convo_id <= ?2
			AND NOT EXISTS (SELECT 1 FROM messages WHERE convo_id = p.convo_id AND message_type = 'commit' AND epoch = p.epoch + 1)`

	// deleteOldCommits looks at the oldest commit of each conversation with an id in (?3, ?4] before it reads the others.
	deleteOldCommits = `DELETE FROM messages WHERE catbird_no IN (
			SELECT m.catbird_no FROM conversations c CROSS JOIN messages m INDEXED BY catbird_messages_epoch ON m.convo_id = c.id AND m.message_type = 'commit'
			WHERE c.id > ?3 AND c.id <= ?4 AND (SELECT created_at FROM messages WHERE convo_id = c.id AND message_type = 'commit' ORDER BY epoch LIMIT 1) <= ?1
				AND m.created_at <= ?1 AND m.epoch < (SELECT max(epoch) FROM messages WHERE convo_id = c.id AND message_type = 'commit')
			ORDER BY c.id, m.epoch LIMIT ?2)
		RETURNING convo_id, coalesce(seq, 0)`
	deleteKeyPackages = `DELETE FROM catbird_key_packages WHERE id IN (
			SELECT id FROM catbird_key_packages WHERE expires_at <= ?1
			UNION ALL SELECT id FROM catbird_key_packages WHERE consumed <> 0 AND consumed_at <= ?2 LIMIT ?3)`
	deleteWelcomes = `DELETE FROM welcome_messages WHERE id IN (
			SELECT id FROM welcome_messages WHERE consumed <> 0 AND consumed_at <= ?1
			UNION ALL SELECT id FROM welcome_messages WHERE consumed = 0 AND created_at <= ?2
			UNION ALL SELECT id FROM welcome_messages WHERE catbird_past AND created_at <= ?2 LIMIT ?3)`
)

func deleteRows(text string, args ...any) func(*conn) (int64, error) {
	return func(c *conn) (int64, error) { return c.exec(text, args...) }
}

// updateUnclaimedUnread updates the unread counts of conversations without an owner. Owners update
// the counts of their own conversations.
func updateUnclaimedUnread(c *conn, batch int) (int64, error) {
	convos, err := selectAll(c, oneField[string],
		`SELECT c.id FROM conversations c WHERE c.catbird_folded_seq < c.catbird_seq
			AND NOT EXISTS (SELECT 1 FROM catbird_sessions s WHERE s.id = c.catbird_claim AND s.ended = 0)
		LIMIT ?1`, batch)
	if err != nil {
		return 0, err
	}
	for _, convo := range convos {
		if err := updateUnread(c, convo); err != nil {
			return 0, err
		}
	}
	return int64(len(convos)), nil
}

// sweepPage is the number of conversations that one call examines for old commits. An index by age would
// lead through the newest commits of all quiet conversations, which are kept.
const sweepPage = 5000

// sweepCommits deletes the commits before until in the next range of conversations.
func sweepCommits(c *conn, interval time.Duration, until int64, batch int) (int64, error) {
	const job = "sweep conversations"
	from, due, err := readJob(c, job, interval)
	if err != nil || !due {
		return 0, err
	}
	var last string
	var examined int
	err = c.row(`SELECT coalesce(max(id), ''), count(*) FROM (SELECT id FROM conversations WHERE id > ?1 ORDER BY id LIMIT ?2)`, from, sweepPage).scan(&last, &examined)
	if err != nil {
		return 0, err
	}
	n, err := deleteLogRows(c, deleteOldCommits, until, batch, from, last)
	if err == nil && n > 0 {
		_, err = c.exec(deletePastGroups, from, last)
	}
	if err != nil || n == int64(batch) {
		return n, err
	}
	if examined < sweepPage {
		last = ""
	}
	return n, saveJob(c, job, last)
}

// deleteLogRows deletes rows of the log. It records the highest seq of each
// conversation, so that the gap is not reported as damage.
func deleteLogRows(c *conn, text string, args ...any) (int64, error) {
	trimmed := map[string]int64{}
	n := int64(0)
	err := c.eachRow(func(rows *sql.Rows) error {
		var convo string
		var seq int64
		err := rows.Scan(&convo, &seq)
		trimmed[convo] = max(trimmed[convo], seq)
		n++
		return err
	}, text, args...)
	if err != nil {
		return 0, err
	}
	for convo, seq := range trimmed {
		_, err := c.exec(`UPDATE conversations SET catbird_trimmed_seq = max(catbird_trimmed_seq, ?2) WHERE id = ?1`, convo, seq)
		if err != nil {
			return 0, err
		}
	}
	return n, nil
}
