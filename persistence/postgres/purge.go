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

	// abandonedConvosSQL forgets the conversations that have members, and postpones those that former members
	// can still read. It changes a row only if no other member has left since the statement's snapshot.
	abandonedConvosSQL = `
WITH due AS MATERIALIZED (
	SELECT d.convo_id, d.left_at, d.xmin AS version, x.* FROM (
		SELECT *, xmin FROM catbird_departures WHERE (left_at, convo_id) > (@at::timestamptz, @after::text) AND left_at <= now() - @kept::interval
		ORDER BY left_at, convo_id LIMIT @limit
	) d LEFT JOIN LATERAL (
		SELECT ` + abandoned + ` AS abandoned,
			c.creator_did <> '' OR EXISTS (SELECT FROM members m WHERE m.convo_id = c.id) OR NOT ` + idInUse + ` AS has_work,
			CASE WHEN (SELECT true FROM members m WHERE m.convo_id = c.id AND m.left_at IS NULL LIMIT 1) IS NULL
				THEN coalesce((SELECT max(m.left_at) FROM members m WHERE m.convo_id = c.id), c.created_at) END AS empty_since
		FROM conversations c WHERE c.id = d.convo_id OFFSET 0
	) x ON true
), stale AS MATERIALIZED (
	SELECT d.convo_id, d.empty_since FROM due d WHERE d.abandoned IS NOT TRUE
		AND (SELECT true FROM catbird_departures l WHERE l.convo_id = d.convo_id AND l.xmin = d.version FOR UPDATE SKIP LOCKED)
), forgotten AS (
	DELETE FROM catbird_departures WHERE convo_id = ANY(ARRAY(SELECT convo_id FROM stale WHERE empty_since IS NULL))
), postponed AS (
	UPDATE catbird_departures d SET left_at = (SELECT s.empty_since FROM stale s WHERE s.convo_id = d.convo_id)
	WHERE d.convo_id = ANY(ARRAY(SELECT convo_id FROM stale WHERE empty_since IS NOT NULL))
)
SELECT left_at, convo_id, (abandoned AND has_work) IS TRUE FROM due ORDER BY left_at, convo_id`

	// startPurgeSQL records the whole log as trimmed, so that its holes are not reported as damage.
	startPurgeSQL = `UPDATE conversations c SET catbird_trimmed_seq = ` + currentSeq + ` WHERE c.id = @convo AND ` + abandoned + ` RETURNING ` + legacyRows

	// purgeLogSQL deletes the oldest rows first, so that no epoch is missing in between.
	purgeLogSQL = `
WITH gone AS (DELETE FROM messages WHERE id = ANY(ARRAY(
	SELECT id FROM messages WHERE convo_id = @convo AND catbird_v IS NOT NULL ORDER BY seq LIMIT @limit)) RETURNING id)
SELECT count(*) >= @limit FROM gone`

	// purgeLegacyLogSQL sorts the log instead, because commits of the legacy server have no seq.
	purgeLegacyLogSQL = `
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
	`DELETE FROM catbird_notices WHERE convo_id = @convo`,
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
func (s *Store) AbandonedConvos(ctx context.Context, after persistence.Departure, kept time.Duration, limit int) (ids []string, next persistence.Departure, err error) {
	if s.cfg.LegacyServer {
		return nil, next, nil
	}
	found, err := selectAll[struct {
		persistence.Departure
		Abandoned bool
	}](ctx, s, "find abandoned conversations", reads, abandonedConvosSQL,
		pgx.NamedArgs{"at": after.At, "after": after.Convo, "kept": kept, "erased": "", "limit": limit})
	for _, d := range found {
		if d.Abandoned {
			ids = append(ids, d.Convo)
		}
	}
	if len(found) == limit {
		next = found[limit-1].Departure
	}
	return ids, next, err
}

// PurgeConvo deletes a part of a conversation that everybody has left.
func (s *Store) PurgeConvo(ctx context.Context, p persistence.Purge) (more bool, err error) {
	args := pgx.NamedArgs{"convo": p.Convo, "kept": p.Kept, "erased": p.Erased, "limit": p.Limit}
	err = s.transaction(ctx, "purge a conversation", func(ctx context.Context, conn *pgx.Conn) error {
		isAbandoned, hasLegacyRows := false, false
		err := send(ctx, conn, func(b *pgx.Batch) {
			queueBegin(ctx, b, 0)
			b.Queue(lockSQL, []string{p.Convo})
			b.Queue(startPurgeSQL, args).Query(eachRow(func(r pgx.Rows) error {
				isAbandoned = true
				return r.Scan(&hasLegacyRows)
			}))
		})
		if err == nil && isAbandoned {
			sql := purgeLogSQL
			if hasLegacyRows {
				sql = purgeLegacyLogSQL
			}
			err = conn.QueryRow(ctx, sql, args).Scan(&more)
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
