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

	// dueDepartures also returns when the last member has left, which is NULL if there are members.
	dueDepartures = `SELECT d.left_at, d.convo_id, ` + abandoned + `,
			c.creator_did <> '' OR EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id) OR NOT ` + idInUse + `,
			CASE WHEN NOT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL)
				THEN (SELECT max(m.left_at) FROM members m WHERE m.convo_id = c.id) END
		FROM catbird_departures d CROSS JOIN conversations c ON c.id = d.convo_id
		WHERE (d.left_at, d.convo_id) > (@at, @after) AND d.left_at <= @before ORDER BY d.left_at, d.convo_id LIMIT @limit`

	// startPurge records the whole log as trimmed, so that its holes are not reported as damage.
	startPurge = `UPDATE conversations AS c SET catbird_trimmed_seq = catbird_seq WHERE c.id = @convo AND ` + abandoned

	// purgeLog deletes the oldest rows first, so that no epoch is missing in between.
	purgeLog = `DELETE FROM messages WHERE catbird_no IN (
		SELECT catbird_no FROM messages WHERE convo_id = @convo ORDER BY seq LIMIT @limit)`
)

// purgeRest deletes what a conversation has apart from its log.
var purgeRest = []string{
	`DELETE FROM catbird_attachments WHERE convo_id = @convo`,
	`DELETE FROM catbird_groups WHERE convo_id = @convo`,
	`DELETE FROM catbird_group_infos WHERE convo_id = @convo`,
	`DELETE FROM catbird_notices WHERE convo_id = @convo`,
	`DELETE FROM welcome_messages WHERE convo_id = @convo`,
	`DELETE FROM catbird_periods WHERE convo_id = @convo`,
	`DELETE FROM catbird_requests WHERE convo_id = @convo AND key IS NOT NULL`,
	`DELETE FROM catbird_invitations WHERE convo_id = @convo AND invitee IN (SELECT user_did FROM members WHERE convo_id = @convo)`,
	`DELETE FROM members WHERE convo_id = @convo`,
	`UPDATE conversations SET creator_did = '', catbird_name = '', catbird_description = '', catbird_direct = NULL WHERE id = @convo`,
	`DELETE FROM conversations AS c WHERE c.id = @convo AND NOT ` + idInUse,
}

// AbandonedConvos returns those of the next conversations that can be purged.
func (s *Store) AbandonedConvos(ctx context.Context, after persistence.Departure, kept time.Duration, limit int) (ids []string, next persistence.Departure, err error) {
	type departure struct {
		persistence.Departure
		abandoned, hasWork bool
		emptySince         *int64
	}
	err = s.write(ctx, "find abandoned conversations", func(c *conn) error {
		found, err := selectAll(c, func(d *departure) []any {
			return []any{(*storedTime)(&d.At), &d.Convo, &d.abandoned, &d.hasWork, &d.emptySince}
		}, dueDepartures, sql.Named("at", micros(after.At)), sql.Named("after", after.Convo),
			sql.Named("before", micros(time.Now().Add(-kept))), sql.Named("erased", ""), sql.Named("limit", limit))
		if ids, next = nil, (persistence.Departure{}); len(found) == limit {
			next = found[limit-1].Departure
		}
		for i := 0; i < len(found) && err == nil; i++ {
			switch d := found[i]; {
			case d.abandoned && d.hasWork:
				ids = append(ids, d.Convo)
			case d.abandoned:
			case d.emptySince == nil:
				_, err = c.exec(`DELETE FROM catbird_departures WHERE convo_id = ?1`, d.Convo)
			default:
				_, err = c.exec(`UPDATE catbird_departures SET left_at = ?2 WHERE convo_id = ?1`, d.Convo, *d.emptySince)
			}
		}
		return err
	})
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
