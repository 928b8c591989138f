package postgres

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/sqlstore"
)

// cleanupLock is the advisory lock that a node holds while it runs DeleteExpired.
const cleanupLock = 0x63617462697265 // migrationLock + 1

// defaultBatch limits the rows of each kind that one call deletes.
const defaultBatch = 500

// sweepFactor is the number of conversations that a call checks for each row that it may
// delete, up to defaultBatch rows.
const sweepFactor = 10

// DeleteExpired deletes one batch of each kind of expired rows. It also checks the next
// conversations for old commits, and for unread counts that a crashed node did not
// update; it continues where the last node stopped. The lock belongs to a connection, so
// it is released if the node crashes.
func (s *Store) DeleteExpired(ctx context.Context, r persistence.Retention, batch int) (counts persistence.CleanupCounts, err error) {
	st, err := s.requirePrepared()
	if err != nil {
		return persistence.CleanupCounts{}, err
	}
	if batch <= 0 {
		batch = defaultBatch
	}
	s.terminateEnded(ctx, s.main) // a suspended process may still hold the lock
	conn, err := s.main.acquire(ctx)
	if err != nil {
		return persistence.CleanupCounts{}, fmt.Errorf("delete expired rows: %w", err)
	}
	defer func() { s.main.release(conn, err) }()
	locked := false
	err = sendWithRetry(ctx, conn.Conn(), "delete expired rows", changes, func(b *pgx.Batch) {
		b.Queue("SELECT pg_try_advisory_lock($1)", int64(cleanupLock)).QueryRow(func(row pgx.Row) error { return row.Scan(&locked) })
	})
	if err != nil || !locked {
		return persistence.CleanupCounts{Busy: err == nil}, err
	}
	defer releaseCleanupLock(ctx, conn)
	c := &cleanup{ctx: ctx, s: s, st: st, conn: conn.Conn(), pooled: conn, retention: r, batch: batch}
	err = c.run()
	return c.counts, err
}

// releaseCleanupLock releases the lock, by closing the connection if necessary.
func releaseCleanupLock(ctx context.Context, conn *pgxpool.Conn) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if _, err := conn.Exec(ctx, "SELECT pg_advisory_unlock($1)", int64(cleanupLock)); err != nil {
		_ = conn.Conn().Close(ctx)
	}
}

// cleanup is one call of DeleteExpired.
type cleanup struct {
	ctx       context.Context
	s         *Store
	st        *statements
	conn      *pgx.Conn
	pooled    *pgxpool.Conn // of conn
	retention persistence.Retention
	batch     int
	counts    persistence.CleanupCounts
}

func (c *cleanup) run() error {
	for _, step := range []func() error{c.deleteMessages, c.deleteTombstones, c.deleteWithoutLock} {
		if err := step(); err != nil {
			return err
		}
	}
	if err := c.resume("sweep welcomes", c.deleteUnusedWelcomes); err != nil {
		return err
	}
	return c.resume("sweep conversations", c.sweep)
}

func (c *cleanup) sendWithRetry(operation string, build func(*pgx.Batch)) error {
	return sendWithRetry(c.ctx, c.conn, operation, changes, build)
}

// setMoreIfFull sets More if n rows are a full batch.
func (c *cleanup) setMoreIfFull(n int64) {
	if n >= int64(c.batch) {
		c.counts.More = true
	}
}

func (c *cleanup) updateUnread(convos []string) error {
	if len(convos) == 0 {
		return nil
	}
	n, err := c.s.updateUnread(convos, func(build func(*pgx.Batch)) error { return c.sendWithRetry("update unread counts", build) })
	c.counts.UnreadUpdates += n
	return err
}

// deleteWithoutLock deletes the expired rows that need no lock on a conversation.
func (c *cleanup) deleteWithoutLock() error {
	for _, kind := range []struct {
		operation string
		sql       string
		args      []any
		count     *int64
	}{
		{"delete key packages", c.st.deleteKeyPackages, []any{c.batch}, &c.counts.KeyPackages},
		{
			"delete welcomes", deleteWelcomesSQL,
			[]any{c.retention.Welcomes.Seconds(), c.retention.PendingWelcomes.Seconds(), c.batch},
			&c.counts.Welcomes,
		},
		{"record absences", recordAbsencesSQL, []any{pgx.NamedArgs{"seconds": conversation.AbsentAfter.Seconds(), "limit": c.batch}}, new(int64)},
	} {
		err := c.sendWithRetry(kind.operation, func(b *pgx.Batch) { b.Queue(kind.sql, kind.args...).Exec(countInto(kind.count)) })
		if err != nil {
			return err
		}
		c.setMoreIfFull(*kind.count)
	}
	for _, e := range sqlstore.Expiries(c.retention, c.batch, &c.counts) {
		if err := c.sendWithRetry(e.Operation, func(b *pgx.Batch) { sharedSQL{c.s}.queue(b, e.Statement) }); err != nil {
			return err
		}
		c.setMoreIfFull(*e.Changed)
	}
	return nil
}

// sweepSQL returns the next conversations by ID, and whether their unread counts must be
// updated.
const sweepSQL = `
SELECT c.id, (c.catbird_messages IS NULL) <> $3::boolean
	OR coalesce(c.catbird_seq, 0) > coalesce(c.catbird_folded_seq, 0) AND {has_marked}
FROM conversations c WHERE c.id > $1 ORDER BY c.id LIMIT $2`

var sweepText = fill(sweepSQL, "has_marked", maxSeq+` > coalesce(c.catbird_folded_seq, 0)`)

// newestCommit is the epoch of the newest commit in c.
const newestCommit = `greatest(` + maxEpoch + `, ` + maxLegacyEpoch + `)`

// oldCommitsSQL finds expired commits among the oldest ones of each conversation.
const oldCommitsSQL = `
SELECT g.id, c.id FROM unnest($1::text[]) u (id)
CROSS JOIN LATERAL (SELECT c.id, ` + newestCommit + ` AS newest FROM conversations c WHERE c.id = u.id OFFSET 0) c
CROSS JOIN LATERAL (
	(SELECT m.id, m.epoch, m.created_at FROM messages m
		WHERE m.convo_id = c.id AND m.catbird_v IS NOT NULL AND m.message_type = 'commit' ORDER BY m.epoch LIMIT $3)
	UNION ALL
	(SELECT m.id, m.epoch, m.created_at FROM messages m
		WHERE m.convo_id = c.id AND m.catbird_v IS NULL AND m.message_type = 'commit' ORDER BY m.epoch, m.created_at, m.id LIMIT $3)
) g
WHERE g.epoch < c.newest AND g.created_at <= now() - make_interval(secs => $2) LIMIT $3`

// sweep updates unread counts and deletes old commits in the next range of conversations.
func (c *cleanup) sweep(from string) (next string, done bool, err error) {
	limit := min(c.batch, defaultBatch) * sweepFactor
	var ids, outdated []string
	err = c.sendWithRetry("check conversations", func(b *pgx.Batch) {
		ids, outdated = nil, nil
		b.Queue(sweepText, from, limit, c.s.cfg.LegacyServer).Query(eachRow(func(rows pgx.Rows) error {
			var id string
			var behind *bool
			err := rows.Scan(&id, &behind)
			ids = append(ids, id)
			if behind != nil && *behind {
				outdated = append(outdated, id)
			}
			return err
		}))
	})
	if err != nil {
		return "", false, err
	}
	for part := range slices.Chunk(outdated, c.batch) {
		if err := c.updateUnread(part); err != nil {
			return "", false, err
		}
	}
	if len(ids) == limit {
		next = ids[limit-1]
	}
	done, err = c.deleteCommits(ids)
	return next, done, err
}

// deleteCommits deletes expired commits, but never the newest one of a conversation.
// done is false if there are more.
func (c *cleanup) deleteCommits(convos []string) (done bool, err error) {
	if c.retention.Commits <= 0 || len(convos) == 0 {
		return true, nil
	}
	var ids []string
	var affected map[string]bool
	err = c.sendWithRetry("find old commits", func(b *pgx.Batch) {
		ids, affected = nil, map[string]bool{}
		b.Queue(oldCommitsSQL, convos, c.retention.Commits.Seconds(), c.batch).Query(eachRow(func(rows pgx.Rows) error {
			var id, convo string
			err := rows.Scan(&id, &convo)
			ids, affected[convo] = append(ids, id), true
			return err
		}))
	})
	if err != nil || len(ids) == 0 {
		return true, err
	}
	n, err := c.deleteRows(trimCommitsSQL, affected, pgx.NamedArgs{"ids": ids, "seconds": c.retention.Commits.Seconds()})
	c.counts.Commits = n
	c.setMoreIfFull(n)
	return len(ids) < c.batch, err
}
