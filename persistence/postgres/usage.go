package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
)

const (
	countConvosSQL = `
SELECT count(DISTINCT m.convo_id) FROM members m
WHERE (m.member_did = @account OR strpos(m.member_did, '#') > 0 AND split_part(m.member_did, '#', 1) = @account)
	AND m.left_at IS NULL AND m.catbird_invited IS NOT TRUE
	AND (SELECT c.catbird_replaced_by FROM conversations c WHERE c.id = m.convo_id) IS NULL`

	// addUsageSQL skips accounts without a membership, so that a late write does not undo an erasure.
	addUsageSQL = `
INSERT INTO catbird_usage AS u (account, estimate)
SELECT w.account, w.bytes FROM unnest(@accounts::text[], @bytes::bigint[]) w (account, bytes)
WHERE (SELECT true FROM members m WHERE m.member_did = w.account LIMIT 1)
	OR (SELECT true FROM members m WHERE strpos(m.member_did, '#') > 0 AND split_part(m.member_did, '#', 1) = w.account LIMIT 1)
ORDER BY w.account COLLATE "C"
ON CONFLICT (account) DO UPDATE SET estimate = u.estimate + excluded.estimate`

	listUsageSQL = `SELECT account, counted, counted_at FROM catbird_usage WHERE estimate >= @bytes ORDER BY counted_at LIMIT @limit`

	// countUsageSQL also returns the estimate of the same snapshot. octet_length reads no ciphertext.
	countUsageSQL = `
SELECT coalesce(sum(g.bytes), 0)::bigint + (SELECT coalesce(sum(octet_length(b.data) + octet_length(r.data) + @overhead::bigint), 0)::bigint
		FROM ` + bookmarksWithRosters + ` WHERE b.account = @account)
		+ (SELECT coalesce(sum(octet_length(data) + @overhead::bigint), 0)::bigint FROM catbird_notices WHERE account = @account),
	coalesce((SELECT estimate FROM catbird_usage WHERE account = @account), 0)
FROM members m CROSS JOIN LATERAL (
	SELECT sum(octet_length(g.ciphertext) + @overhead::bigint) AS bytes FROM messages g
	WHERE g.convo_id = m.convo_id AND g.catbird_v IS NOT NULL AND g.sender_did = m.member_did
		AND (g.message_type <> 'app' OR g.expires_at IS NULL OR g.expires_at > now())
) g
WHERE m.member_did = @account OR strpos(m.member_did, '#') > 0 AND split_part(m.member_did, '#', 1) = @account`

	// storeUsageSQL keeps what nodes have added to the estimate during the count.
	storeUsageSQL = `
UPDATE catbird_usage SET estimate = @counted::bigint + greatest(estimate - @before::bigint, 0), counted = @counted, counted_at = now()
WHERE account = @account`
)

// CountConvos returns the number of an account's conversations, without invitations.
func (s *Store) CountConvos(ctx context.Context, account string) (int64, error) {
	rows, err := selectAll[struct{ N int64 }](ctx, s, "count conversations", reads, countConvosSQL, pgx.NamedArgs{"account": account})
	if err != nil {
		return 0, err
	}
	return rows[0].N, nil
}

// AddUsage raises estimates. A repetition only causes an earlier count.
func (s *Store) AddUsage(ctx context.Context, accounts []string, bytes []int64) error {
	return s.moderate(ctx, "add usage", addUsageSQL, pgx.NamedArgs{"accounts": accounts, "bytes": bytes})
}

// ListUsage returns the accounts whose estimate is at least bytes.
func (s *Store) ListUsage(ctx context.Context, bytes int64, limit int) ([]persistence.AccountUsage, error) {
	usage, err := selectAll[persistence.AccountUsage](ctx, s, "list usage", reads, listUsageSQL, pgx.NamedArgs{"bytes": bytes, "limit": limit})
	for i := range usage {
		usage[i].CountedAt = usage[i].CountedAt.UTC()
	}
	return usage, err
}

// CountUsage counts an account's stored bytes.
func (s *Store) CountUsage(ctx context.Context, account string) (int64, error) {
	rows, err := selectAll[struct{ Counted, Before int64 }](ctx, s, "count usage", reads, countUsageSQL,
		pgx.NamedArgs{"account": account, "overhead": persistence.EntryOverhead})
	if err != nil {
		return 0, err
	}
	return rows[0].Counted, s.moderate(ctx, "store usage", storeUsageSQL, pgx.NamedArgs{"account": account, "counted": rows[0].Counted, "before": rows[0].Before})
}
