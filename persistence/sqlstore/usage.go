package sqlstore

import (
	"context"

	"catbird/persistence"
)

const countConvos = `
	SELECT count(DISTINCT m.convo_id) FROM members m WHERE {of_account} AND m.left_at IS NULL AND m.catbird_invited IS NOT TRUE
		AND (SELECT ` + convoReplaced + ` FROM conversations c WHERE c.id = m.convo_id) IS NOT TRUE`

// CountConvos returns the number of an account's conversations, without invitations.
func (s *Store) CountConvos(ctx context.Context, account string) (int64, error) {
	return s.one[int64](ctx, "count conversations", Read, countConvos, Args{"account": account})
}

// AddUsage raises estimates. A repetition only causes an earlier count. It skips accounts without a membership, so that
// a late write does not undo an erasure.
func (s *Store) AddUsage(ctx context.Context, accounts []string, bytes []int64) error {
	b := newBatch(nil)
	for i, account := range accounts {
		b.execWith(Args{"account": account, "bytes": bytes[i]}, `
			INSERT INTO catbird_usage AS u (account, estimate) SELECT @account, @bytes WHERE {has_membership}
			ON CONFLICT (account) DO UPDATE SET estimate = u.estimate + excluded.estimate`)
	}
	return s.db.Run(ctx, "add usage", Idempotent, b)
}

// ListUsage returns the accounts whose estimate is at least bytes.
func (s *Store) ListUsage(ctx context.Context, bytes int64, limit int) ([]persistence.AccountUsage, error) {
	return s.all[persistence.AccountUsage](ctx, "list usage", Read,
		`SELECT account, counted, counted_at FROM catbird_usage WHERE estimate >= @bytes ORDER BY counted_at LIMIT @limit`, Args{"bytes": bytes, "limit": limit})
}

// countUsage also returns the estimate of the same snapshot. octet_length reads no ciphertext.
const countUsage = `
	SELECT (SELECT coalesce(sum((
				SELECT sum(octet_length(g.ciphertext) + @overhead) FROM messages g
				WHERE g.convo_id = m.convo_id AND {not_legacy} AND g.sender_did = m.member_did
					AND (g.message_type <> 'app' OR g.expires_at IS NULL OR g.expires_at > now()))), 0)
			FROM members m WHERE {of_account})
		+ (SELECT coalesce(sum(octet_length(b.data) + octet_length(r.data) + @overhead), 0) FROM ` + bookmarksWithRosters + ` WHERE b.account = @account)
		+ (SELECT coalesce(sum(octet_length(data) + @overhead), 0) FROM catbird_notices WHERE account = @account),
		coalesce((SELECT estimate FROM catbird_usage WHERE account = @account), 0)`

// CountUsage counts an account's stored bytes, without holding up writes. It keeps what nodes add to the estimate meanwhile.
func (s *Store) CountUsage(ctx context.Context, account string) (int64, error) {
	usage, err := s.one[struct{ Counted, Before int64 }](ctx, "count usage", Read, countUsage, Args{"account": account, "overhead": persistence.EntryOverhead})
	if err != nil {
		return 0, err
	}
	return usage.Counted, s.exec(ctx, "store usage", Idempotent, `
		UPDATE catbird_usage SET estimate = @counted + greatest(estimate - @before, 0), counted = @counted, counted_at = now() WHERE account = @account`,
		Args{"account": account, "counted": usage.Counted, "before": usage.Before})
}
