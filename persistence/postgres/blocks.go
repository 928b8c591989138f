package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// notHidden is true unless a block hides a conversation from a member. If did is a parameter, an
// account without blocks costs one index lookup for the whole statement.
func notHidden(convo, did string) string {
	return `CASE WHEN (SELECT true FROM catbird_blocks b WHERE b.account = ` + accountOf(did) + ` LIMIT 1)
		THEN NOT catbird_is_hidden(` + convo + `, ` + did + `) ELSE true END`
}

// memberVisible is notHidden for m, the row of did in members.
func memberVisible(did string) string {
	return `(m.catbird_invited IS NOT TRUE AND m.left_at IS NULL OR ` + notHidden("m.convo_id", did) + `)`
}

const (
	// lockBlocksSQL serializes additions to an account's blocks, so that their limit holds.
	lockBlocksSQL = `SELECT pg_advisory_xact_lock(hashtextextended('catbird blocks of ' || $1, 0))`

	insertBlockSQL = `
INSERT INTO catbird_blocks (account, blocked) SELECT @account::text, @blocked::text
WHERE (SELECT count(*) FROM catbird_blocks WHERE account = @account) < @limit ON CONFLICT DO NOTHING`

	isBlockedSQL   = `SELECT EXISTS (SELECT FROM catbird_blocks WHERE account = @account AND blocked = @blocked)`
	deleteBlockSQL = `DELETE FROM catbird_blocks WHERE account = @account AND blocked = @blocked`

	listBlocksSQL = `SELECT blocked, created_at FROM catbird_blocks WHERE account = @account AND blocked > @after ORDER BY blocked LIMIT @limit`

	invitationsFromSQL = `
SELECT m.convo_id, m.member_did FROM members m
WHERE m.member_did = ANY(ARRAY(SELECT d.did FROM catbird_devices d WHERE d.account = @account) || ARRAY[@account, @caller]::text[])
	AND m.left_at IS NULL AND m.catbird_invited AND split_part(m.catbird_added_by, '#', 1) = @blocked`
)

// Block adds an account to the blocks of the caller's account.
func (s *Store) Block(ctx context.Context, caller, blocked string, limit int) (hidden []persistence.Invitation, err error) {
	account, stored := conversation.Account(caller), false
	args := pgx.NamedArgs{"account": account, "caller": caller, "blocked": blocked, "limit": limit}
	err = s.pipeline(ctx, s.main, "block an account", changes, func(b *pgx.Batch) {
		b.Queue(lockBlocksSQL, account)
		b.Queue(insertBlockSQL, args)
		b.Queue(isBlockedSQL, args).QueryRow(func(row pgx.Row) error { return row.Scan(&stored) })
		b.Queue(invitationsFromSQL, args).Query(collectInto(&hidden))
	})
	switch {
	case err != nil:
		return nil, err
	case !stored:
		return nil, conversation.ErrTooManyBlocks
	}
	return hidden, nil
}

// Unblock removes an account from the blocks of the caller's account.
func (s *Store) Unblock(ctx context.Context, caller, blocked string) (revealed []persistence.Invitation, err error) {
	args := pgx.NamedArgs{"account": conversation.Account(caller), "caller": caller, "blocked": blocked}
	err = s.pipeline(ctx, s.main, "unblock an account", changes, func(b *pgx.Batch) {
		b.Queue(deleteBlockSQL, args)
		b.Queue(invitationsFromSQL, args).Query(collectInto(&revealed))
	})
	if err != nil {
		return nil, err
	}
	return revealed, nil
}

// ListBlocks returns a page of an account's blocks.
func (s *Store) ListBlocks(ctx context.Context, account, after string, limit int) ([]persistence.Block, error) {
	return selectAll[persistence.Block](ctx, s, "list blocks", reads, listBlocksSQL, pgx.NamedArgs{"account": account, "after": after, "limit": limit})
}
