package sqlite

import (
	"context"
	"database/sql"
	"time"

	"catbird/persistence"
)

const (
	// abandoned is true if nobody can read c any more.
	abandoned = `NOT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id AND (m.left_at IS NULL OR m.member_did <> @erased AND m.left_at > @before))`

	// idInUse is true if the row of c must stay, because an actor or a predecessor refers to it.
	idInUse = `(EXISTS (SELECT 1 FROM catbird_sessions s WHERE s.id = c.catbird_claim AND s.ended = 0)
		OR EXISTS (SELECT 1 FROM conversations p WHERE p.id = c.catbird_replaces AND p.catbird_replaced_by = c.id))`

	abandonedConvos = `SELECT c.id, ` + abandoned + ` AND (c.creator_did <> '' OR EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id) OR NOT ` + idInUse + `)
		FROM conversations c WHERE c.id > @after ORDER BY c.id LIMIT @limit`

	// startPurge records the whole log as trimmed, so that its holes are not reported as damage.
	startPurge = `UPDATE conversations AS c SET catbird_trimmed_seq = catbird_seq WHERE c.id = @convo AND ` + abandoned

	// purgeLog deletes the commits last and in order, so that no epoch is missing in between.
	purgeLog = `DELETE FROM messages WHERE catbird_no IN (
		SELECT catbird_no FROM messages WHERE convo_id = @convo ORDER BY message_type = 'commit', epoch LIMIT @limit)`
)

// purgeRest deletes what a conversation has apart from its log.
var purgeRest = []string{
	`DELETE FROM catbird_attachments WHERE convo_id = @convo`,
	`DELETE FROM catbird_groups WHERE convo_id = @convo`,
	`DELETE FROM catbird_group_infos WHERE convo_id = @convo`,
	`DELETE FROM welcome_messages WHERE convo_id = @convo`,
	`DELETE FROM catbird_periods WHERE convo_id = @convo`,
	`DELETE FROM catbird_requests WHERE convo_id = @convo AND key IS NOT NULL`,
	`DELETE FROM catbird_invitations WHERE convo_id = @convo AND invitee IN (SELECT user_did FROM members WHERE convo_id = @convo)`,
	`DELETE FROM members WHERE convo_id = @convo`,
	`UPDATE conversations SET creator_did = '', catbird_name = '', catbird_description = '', catbird_direct = NULL WHERE id = @convo`,
	`DELETE FROM conversations AS c WHERE c.id = @convo AND NOT ` + idInUse,
}

// AbandonedConvos returns those of the next conversations that can be purged.
func (s *Store) AbandonedConvos(ctx context.Context, after string, kept time.Duration, limit int) (ids []string, next string, err error) {
	examined := 0
	err = s.query(ctx, "find abandoned conversations", func(c *conn) error {
		return c.eachRow(func(rows *sql.Rows) error {
			var isAbandoned bool
			err := rows.Scan(&next, &isAbandoned)
			if examined++; isAbandoned {
				ids = append(ids, next)
			}
			return err
		}, abandonedConvos, sql.Named("after", after), sql.Named("before", micros(time.Now().Add(-kept))), sql.Named("erased", ""), sql.Named("limit", limit))
	})
	if examined < limit {
		next = ""
	}
	return ids, next, err
}

// PurgeConvo deletes a part of a conversation that everybody has left.
func (s *Store) PurgeConvo(ctx context.Context, p persistence.Purge) (more bool, err error) {
	args := []any{sql.Named("convo", p.Convo), sql.Named("before", micros(time.Now().Add(-p.Kept))), sql.Named("erased", p.Erased), sql.Named("limit", p.Limit)}
	err = s.write(ctx, "purge conversation", func(c *conn) error {
		if n, err := c.exec(startPurge, args...); err != nil || n == 0 {
			return err
		}
		n, err := c.exec(purgeLog, args...)
		if more = n >= int64(p.Limit); err == nil && !more {
			_, err = execAll(c, purgeRest, args...)
		}
		return err
	})
	return more, err
}
