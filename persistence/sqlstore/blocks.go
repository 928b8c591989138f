package sqlstore

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// invitationsFromBlocked returns the pending invitations that a block hides.
const invitationsFromBlocked = `
	SELECT m.convo_id, m.member_did FROM members m
	WHERE m.member_did = ANY(ARRAY(SELECT did FROM catbird_devices WHERE account = @account UNION SELECT @account UNION SELECT @caller))
		AND m.left_at IS NULL AND m.catbird_invited AND split_part(m.catbird_added_by, '#', 1) = @blocked`

// Block adds an account to the blocks of the caller's account.
func (s *Store) Block(ctx context.Context, caller, blocked string, limit int) (hidden []persistence.Invitation, err error) {
	account, stored := conversation.Account(caller), false
	b := newBatch(Args{"account": account, "caller": caller, "blocked": blocked, "limit": limit}).lock("blocks of "+account).
		exec(`INSERT INTO catbird_blocks (account, blocked, created_at) SELECT @account, @blocked, now()
			WHERE (SELECT count(*) FROM catbird_blocks WHERE account = @account) < @limit ON CONFLICT DO NOTHING`).
		one(&stored, `SELECT true FROM catbird_blocks WHERE account = @account AND blocked = @blocked`).
		all(&hidden, invitationsFromBlocked)
	if err = s.db.Run(ctx, "block an account", Change, b); err == nil && !stored {
		err = conversation.ErrTooManyBlocks
	}
	return zeroIfFailed(hidden, err)
}

// Unblock removes an account from the blocks of the caller's account.
func (s *Store) Unblock(ctx context.Context, caller, blocked string) (revealed []persistence.Invitation, err error) {
	b := newBatch(Args{"account": conversation.Account(caller), "caller": caller, "blocked": blocked}).
		exec(`DELETE FROM catbird_blocks WHERE account = @account AND blocked = @blocked`).
		all(&revealed, invitationsFromBlocked)
	err = s.db.Run(ctx, "unblock an account", Change, b)
	return zeroIfFailed(revealed, err)
}

// ListBlocks returns a page of an account's blocks.
func (s *Store) ListBlocks(ctx context.Context, account, after string, limit int) ([]persistence.Block, error) {
	return s.all[persistence.Block](ctx, "list blocks", Read,
		`SELECT blocked, created_at FROM catbird_blocks WHERE account = @account AND blocked > @after ORDER BY blocked LIMIT @limit`,
		Args{"account": account, "after": after, "limit": limit})
}
