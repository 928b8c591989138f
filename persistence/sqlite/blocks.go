package sqlite

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// accountOf is [conversation.Account] in SQL.
func accountOf(did string) string {
	return `substr(` + did + `, 1, instr(` + did + ` || '#', '#') - 1)`
}

// inheritsConsent is true if a member has accepted one of the last 8 predecessors of a
// conversation, and has left neither that one nor a later one.
func inheritsConsent(convo, did string) string {
	return `EXISTS (WITH RECURSIVE chain (id, invited, depth) AS (
			SELECT ` + convo + `, 1, 0
			UNION ALL
			SELECT o.convo_id, o.catbird_invited, chain.depth + 1 FROM chain JOIN conversations s ON s.id = chain.id
			JOIN members o ON o.convo_id = s.catbird_replaces AND o.member_did = ` + did + ` AND o.left_at IS NULL
			WHERE chain.invited AND chain.depth < 8
				AND NOT EXISTS (SELECT 1 FROM catbird_periods p WHERE p.convo_id = s.id AND p.member_did = o.member_did))
		SELECT 1 FROM chain WHERE NOT invited)`
}

// memberHidden is true if a block hides m, the row of did in members, from the member. If did is a
// parameter, an account without blocks costs one index lookup for the whole statement.
func memberHidden(did string) string {
	account := accountOf(did)
	return `CASE WHEN (m.catbird_invited OR m.left_at IS NOT NULL) AND EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = ` + account + `)
			AND EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = ` + account + ` AND b.blocked = ` + accountOf("m.catbird_added_by") + `)
		THEN CASE WHEN m.left_at IS NULL THEN NOT ` + inheritsConsent("m.convo_id", did) + `
			ELSE EXISTS (SELECT 1 FROM catbird_invitations i WHERE i.invitee = ` + account + `
				AND i.convo_id = m.convo_id AND i.member_did = m.member_did AND i.joined_seq = m.catbird_joined_seq) END
		ELSE 0 END`
}

var (
	// hiddenFromCaller and hiddenFromMember are memberHidden for the DID ?1, and for any member.
	hiddenFromCaller = memberHidden("?1")
	hiddenFromMember = memberHidden("m.member_did")

	// welcomeVisible is true unless a block hides w, a welcome for the DID ?1.
	welcomeVisible = `NOT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = w.convo_id AND m.member_did = ?1 AND ` + hiddenFromCaller + `)`

	selectHidden = `SELECT 1 FROM members m WHERE m.member_did = ?1 AND m.convo_id = ?2 AND ` + hiddenFromCaller
)

// checkVisible returns the result of refusal if a block hides a conversation from the caller.
func checkVisible(c *conn, convo, caller string, refusal func() error) error {
	hidden, err := c.row(selectHidden, caller, convo).found(new(int))
	if hidden {
		return refusal()
	}
	return err
}

func isBlocked(c *conn, account, blocked string) (bool, error) {
	return c.row(`SELECT 1 FROM catbird_blocks WHERE account = ?1 AND blocked = ?2`, account, blocked).found(new(int))
}

// Block adds an account to the blocks of the caller's account.
func (s *Store) Block(ctx context.Context, caller, blocked string, limit int) ([]persistence.Invitation, error) {
	return s.changeBlock(ctx, "block an account", caller, blocked, func(c *conn, account string) error {
		if known, err := isBlocked(c, account, blocked); known || err != nil {
			return err
		}
		added, err := c.exec(`INSERT INTO catbird_blocks (account, blocked, created_at)
			SELECT ?1, ?2, ?3 WHERE (SELECT count(*) FROM catbird_blocks WHERE account = ?1) < ?4`, account, blocked, micros(time.Now()), limit)
		if err == nil && added == 0 {
			return conversation.ErrTooManyBlocks
		}
		return err
	})
}

// Unblock removes an account from the blocks of the caller's account.
func (s *Store) Unblock(ctx context.Context, caller, blocked string) ([]persistence.Invitation, error) {
	return s.changeBlock(ctx, "unblock an account", caller, blocked, func(c *conn, account string) error {
		_, err := c.exec(`DELETE FROM catbird_blocks WHERE account = ?1 AND blocked = ?2`, account, blocked)
		return err
	})
}

var selectInvitationsFrom = `
	SELECT convo_id, member_did FROM members
	WHERE member_did IN (SELECT did FROM catbird_devices WHERE account = ?1 UNION SELECT ?1 UNION SELECT ?2)
		AND left_at IS NULL AND catbird_invited AND ` + accountOf("catbird_added_by") + ` = ?3`

// changeBlock runs change, and returns the pending invitations from the account blocked.
func (s *Store) changeBlock(ctx context.Context, operation, caller, blocked string, change func(c *conn, account string) error) ([]persistence.Invitation, error) {
	var out []persistence.Invitation
	account := conversation.Account(caller)
	err := s.write(ctx, operation, func(c *conn) (err error) {
		if err := change(c, account); err != nil {
			return err
		}
		out, err = selectAll(c, func(i *persistence.Invitation) []any { return []any{&i.Convo, &i.DID} }, selectInvitationsFrom, account, caller, blocked)
		return err
	})
	if err != nil {
		return nil, err
	}
	return out, nil
}

// ListBlocks returns a page of an account's blocks.
func (s *Store) ListBlocks(ctx context.Context, account, after string, limit int) ([]persistence.Block, error) {
	return queryAll(ctx, s, "list blocks", func(b *persistence.Block) []any { return []any{&b.DID, (*storedTime)(&b.CreatedAt)} },
		`SELECT blocked, created_at FROM catbird_blocks WHERE account = ?1 AND blocked > ?2 ORDER BY blocked LIMIT ?3`, account, after, limit)
}
