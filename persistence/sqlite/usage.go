package sqlite

import (
	"context"
	"database/sql"

	"catbird/persistence"
)

const (
	countConvos = `SELECT count(DISTINCT m.convo_id) FROM members m CROSS JOIN conversations c ON c.id = m.convo_id
		WHERE m.user_did = @account AND m.left_at IS NULL AND m.catbird_invited IS NOT TRUE AND coalesce(c.catbird_replaced_by, '') = ''`

	// addUsage skips an account without a membership, so that a late write does not undo an erasure.
	addUsage = `INSERT INTO catbird_usage (account, estimate) SELECT @account, @bytes WHERE EXISTS (SELECT 1 FROM members WHERE user_did = @account)
		ON CONFLICT (account) DO UPDATE SET estimate = estimate + excluded.estimate`

	listUsage = `SELECT account, counted, counted_at FROM catbird_usage WHERE estimate >= @bytes ORDER BY counted_at LIMIT @limit`

	// countUsage also returns the estimate of the same snapshot. length reads no ciphertext.
	countUsage = `SELECT coalesce(sum(length(g.ciphertext) + @overhead), 0)
			+ (SELECT coalesce(sum(length(b.data) + length(r.data) + @overhead), 0) FROM ` + bookmarksWithRosters + ` WHERE b.account = @account)
			+ (SELECT coalesce(sum(length(data) + @overhead), 0) FROM catbird_notices WHERE account = @account),
			coalesce((SELECT estimate FROM catbird_usage WHERE account = @account), 0)
		FROM members m CROSS JOIN messages g ON g.convo_id = m.convo_id AND g.sender_did = m.member_did
		WHERE m.user_did = @account AND (g.message_type <> 'app' OR g.expires_at IS NULL OR g.expires_at > @now)`

	// storeUsage keeps what nodes have added to the estimate during the count.
	storeUsage = `UPDATE catbird_usage SET estimate = @counted + max(estimate - @before, 0), counted = @counted, counted_at = @now WHERE account = @account`
)

// CountConvos returns the number of an account's conversations, without invitations.
func (s *Store) CountConvos(ctx context.Context, account string) (n int64, err error) {
	err = s.query(ctx, "count conversations", func(c *conn) error { return c.row(countConvos, sql.Named("account", account)).scan(&n) })
	return n, err
}

// AddUsage raises estimates.
func (s *Store) AddUsage(ctx context.Context, accounts []string, bytes []int64) error {
	return s.write(ctx, "add usage", func(c *conn) error {
		for i, account := range accounts {
			if _, err := c.exec(addUsage, sql.Named("account", account), sql.Named("bytes", bytes[i])); err != nil {
				return err
			}
		}
		return nil
	})
}

// ListUsage returns the accounts whose estimate is at least bytes.
func (s *Store) ListUsage(ctx context.Context, bytes int64, limit int) ([]persistence.AccountUsage, error) {
	return queryAll(ctx, s, "list usage", func(u *persistence.AccountUsage) []any {
		return []any{&u.Account, &u.Counted, (*storedTime)(&u.CountedAt)}
	}, listUsage, sql.Named("bytes", bytes), sql.Named("limit", limit))
}

// CountUsage counts an account's stored bytes, without holding up writes.
func (s *Store) CountUsage(ctx context.Context, account string) (counted int64, err error) {
	var before int64
	err = s.query(ctx, "count usage", func(c *conn) error {
		return c.row(countUsage, sql.Named("account", account), sql.Named("overhead", persistence.EntryOverhead), namedNow()).scan(&counted, &before)
	})
	if err != nil {
		return 0, err
	}
	_, err = s.moderate(ctx, "store usage", storeUsage, sql.Named("account", account), sql.Named("counted", counted), sql.Named("before", before), namedNow())
	return counted, err
}
