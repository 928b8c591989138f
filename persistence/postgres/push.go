package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

// pageEndSQL returns the last ID of a page of conversations. Pages go by ID, because an index by
// time would have to be updated for every message.
const pageEndSQL = `SELECT coalesce(max(id), '') FROM (SELECT id FROM conversations WHERE id > @after ORDER BY id LIMIT @limit) page`

// recentMessagesSQL reads the logs of only those conversations that have a recent message.
const recentMessagesSQL = `
SELECT c.id, m.sender_did, m.seq, m.created_at FROM conversations c
CROSS JOIN LATERAL (
	SELECT g.sender_did, g.seq, g.created_at FROM messages g
	WHERE g.convo_id = c.id AND ` + notifiable + ` ORDER BY g.seq DESC LIMIT 1
) newest
CROSS JOIN LATERAL (
	SELECT newest.sender_did, newest.seq, newest.created_at
	UNION ALL
	(SELECT g.sender_did, g.seq, g.created_at FROM messages g
	WHERE g.convo_id = c.id AND ` + notifiable + ` AND g.sender_did <> newest.sender_did
		AND g.seq < newest.seq AND g.seq >= newest.seq - @depth::bigint
	ORDER BY g.seq DESC LIMIT 1)
) m
WHERE c.id > @after AND c.id <= @last AND c.catbird_last_message_at >= @since AND m.created_at >= @since AND m.sender_did IS NOT NULL`

// RecentMessages returns the newest messages of one page of conversations.
func (s *Store) RecentMessages(ctx context.Context, since time.Time, after string, limit int) ([]persistence.RecentMessage, string, error) {
	const operation = "read recent messages"
	end, err := selectAll[struct{ ID string }](ctx, s, operation, reads, pageEndSQL, pgx.NamedArgs{"after": after, "limit": limit})
	if err != nil || end[0].ID == "" {
		return nil, "", err
	}
	found, err := selectAll[persistence.RecentMessage](ctx, s, operation, reads, recentMessagesSQL,
		pgx.NamedArgs{"after": after, "last": end[0].ID, "since": since, "depth": persistence.RecentMessagesDepth})
	if err != nil {
		return nil, "", err
	}
	return found, end[0].ID, nil
}
