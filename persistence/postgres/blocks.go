package postgres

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
