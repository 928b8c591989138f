package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	// abandoned is true if nobody can read c any more. The legacy server may store a conversation before
	// its members, so one without any must be old, or already emptied.
	abandoned = `(NOT EXISTS (SELECT FROM members m WHERE m.convo_id = c.id
		AND (m.left_at IS NULL OR m.member_did <> @erased AND m.left_at > now() - @kept::interval))
	AND (c.creator_did = '' OR c.created_at <= now() - @kept::interval OR EXISTS (SELECT FROM members m WHERE m.convo_id = c.id)))`

	// idInUse is true if the row of c must stay, because an actor or a predecessor refers to it.
	idInUse = `(EXISTS (SELECT FROM catbird_sessions s WHERE s.id = c.catbird_claim AND NOT s.ended)
	OR EXISTS (SELECT FROM conversations p WHERE p.id = c.catbird_replaces AND p.catbird_replaced_by = c.id))`

	abandonedConvosSQL = `
SELECT c.id, coalesce(` + abandoned + ` AND (c.creator_did <> '' OR EXISTS (SELECT FROM members m WHERE m.convo_id = c.id) OR NOT ` + idInUse + `), false)
FROM conversations c WHERE c.id > @after ORDER BY c.id LIMIT @limit`

	// startPurgeSQL records the whole log as trimmed, so that its holes are not reported as damage.
	startPurgeSQL = `UPDATE conversations c SET catbird_trimmed_seq = ` + currentSeq + ` WHERE c.id = @convo AND ` + abandoned + ` RETURNING true`

	// purgeLogSQL deletes the commits last and in order, so that no epoch is missing in between.
	purgeLogSQL = `
WITH gone AS (DELETE FROM messages WHERE id = ANY(ARRAY(SELECT m.id FROM (
	SELECT id, message_type, epoch FROM messages WHERE convo_id = @convo AND catbird_v IS NOT NULL
	UNION ALL
	SELECT id, message_type, epoch FROM messages WHERE convo_id = @convo AND catbird_v IS NULL
) m ORDER BY m.message_type = 'commit', m.epoch LIMIT @limit)) RETURNING id)
SELECT count(*) >= @limit FROM gone`
)

// purgeRestSQL deletes what a conversation has apart from its log.
var purgeRestSQL = []string{
	`DELETE FROM catbird_attachments WHERE convo_id = @convo`,
	`DELETE FROM catbird_groups WHERE convo_id = @convo`,
	`DELETE FROM catbird_group_infos WHERE convo_id = @convo`,
	`DELETE FROM welcome_messages WHERE convo_id = @convo`,
	`DELETE FROM catbird_periods WHERE convo_id = @convo`,
	`DELETE FROM catbird_requests WHERE convo_id = @convo AND key IS NOT NULL`,
	`DELETE FROM catbird_invitations WHERE convo_id = @convo
		AND invitee = ANY(ARRAY(SELECT split_part(member_did, '#', 1) FROM members WHERE convo_id = @convo))`,
	`DELETE FROM members WHERE convo_id = @convo`,
	`UPDATE conversations SET creator_did = '', catbird_name = NULL, catbird_description = NULL, catbird_direct = NULL WHERE id = @convo`,
	`DELETE FROM conversations c WHERE c.id = @convo AND NOT ` + idInUse,
}

// AbandonedConvos returns those of the next conversations that can be purged. It finds none while the
// legacy server uses the database.
func (s *Store) AbandonedConvos(ctx context.Context, after string, kept time.Duration, limit int) (ids []string, next string, err error) {
	if s.cfg.LegacyServer {
		return nil, "", nil
	}
	type convo struct {
		ID        string
		Abandoned bool
	}
	found, err := selectAll[convo](ctx, s, "find abandoned conversations", reads, abandonedConvosSQL,
		pgx.NamedArgs{"after": after, "kept": kept, "erased": "", "limit": limit})
	for _, c := range found {
		if c.Abandoned {
			ids = append(ids, c.ID)
		}
	}
	if len(found) == limit {
		next = found[limit-1].ID
	}
	return ids, next, err
}

// PurgeConvo deletes a part of a conversation that everybody has left.
func (s *Store) PurgeConvo(ctx context.Context, p persistence.Purge) (more bool, err error) {
	args := pgx.NamedArgs{"convo": p.Convo, "kept": p.Kept, "erased": p.Erased, "limit": p.Limit}
	err = s.transaction(ctx, "purge a conversation", func(ctx context.Context, conn *pgx.Conn) error {
		isAbandoned := false
		err := send(ctx, conn, func(b *pgx.Batch) {
			queueBegin(ctx, b, 0)
			b.Queue(lockSQL, []string{p.Convo})
			b.Queue(startPurgeSQL, args).Query(eachRow(func(r pgx.Rows) error { return r.Scan(&isAbandoned) }))
		})
		if err == nil && isAbandoned {
			err = conn.QueryRow(ctx, purgeLogSQL, args).Scan(&more)
		}
		if err != nil {
			return &uncommittedError{reads, err}
		}
		return send(ctx, conn, func(b *pgx.Batch) {
			if isAbandoned && !more {
				for _, sql := range purgeRestSQL {
					b.Queue(sql, args)
				}
			}
			b.Queue("COMMIT")
		})
	})
	return more, err
}
