package sqlite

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
