package sqlite

const (
	// linkStands is true if l, a row of catbird_links, has not ended before its expiry.
	linkStands = `EXISTS (SELECT 1 FROM members m CROSS JOIN conversations c ON c.id = m.convo_id WHERE m.convo_id = l.convo_id
		AND m.member_did = l.creator AND m.left_at IS NULL AND coalesce(m.catbird_joined_seq, 0) = l.joined_seq AND c.catbird_replaced_by = '')`

	// requestOpen is true if r, a request of the link l, has not ended.
	requestOpen = `NOT EXISTS (SELECT 1 FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account AND m.catbird_joined_seq > r.seq)`

	// requestWaits is true if the creator sees r.
	requestWaits = `NOT r.refused AND ` + requestOpen + `
		AND NOT EXISTS (SELECT 1 FROM catbird_blocks b WHERE b.account = r.creator AND b.blocked = r.account)
		AND NOT EXISTS (SELECT 1 FROM catbird_bans b WHERE b.account = r.account)
		AND NOT EXISTS (SELECT 1 FROM catbird_erasures e WHERE e.account = r.account)`

	requestOfLink = `r.creator = l.creator AND r.link_key = l.link_key`

	// linkShared is true if l is shared with a, a row of catbird_link_admins.
	linkShared = `a.creator = l.creator AND a.link_key = l.link_key AND EXISTS (SELECT 1 FROM catbird_groups g CROSS JOIN members m
		WHERE g.convo_id = l.convo_id AND m.convo_id = l.convo_id AND m.member_did = a.account AND m.left_at IS NULL AND m.catbird_invited IS NOT TRUE
			AND instr(' ' || g.admins || ' ', ' ' || a.account || ' ') AND instr(' ' || g.admins || ' ', ' ' || l.creator || ' '))`

	deleteExpiredLinks = `DELETE FROM catbird_links WHERE rowid IN (SELECT rowid FROM catbird_links WHERE expires_at <= ?1 ORDER BY expires_at LIMIT ?2)`

	// linksAsked are the links of an account's next batch of requests.
	linksAsked = `(SELECT creator, link_key FROM catbird_join_requests WHERE account = @account ORDER BY created_at, creator, link_key LIMIT @limit)`
)
