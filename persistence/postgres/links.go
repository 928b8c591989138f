package postgres

// The conditions are scalar subqueries, so that the planner cannot join a whole table.
const (
	// linkLive is true if l, a row of catbird_links, has not ended.
	linkLive = `(l.expires_at > now() AND (SELECT c.catbird_replaced_by IS NULL FROM conversations c WHERE c.id = l.convo_id)
	AND (SELECT m.left_at IS NULL AND coalesce(m.catbird_joined_seq, 0) = l.joined_seq FROM members m
		WHERE m.convo_id = l.convo_id AND m.member_did = l.creator)) IS TRUE`

	// requestOpen is true if r, a request of the link l, has not ended.
	requestOpen = `(SELECT m.catbird_joined_seq > r.seq FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = r.account) IS NOT TRUE`

	// requestWaits is true if the creator sees r.
	requestWaits = `NOT r.refused AND ` + requestOpen + `
	AND (SELECT true FROM catbird_blocks b WHERE b.account = r.creator AND b.blocked = r.account) IS NULL
	AND (SELECT true FROM catbird_bans b WHERE b.account = r.account) IS NULL
	AND (SELECT true FROM catbird_erasures e WHERE e.account = r.account) IS NULL`

	requestsOfLink = `FROM catbird_join_requests r WHERE r.creator = l.creator AND r.link_key = l.link_key`

	// linkShared is true if l is shared with a, a row of catbird_link_admins.
	linkShared = `(SELECT string_to_array(g.admins, ' ') @> ARRAY[a.account, l.creator] FROM catbird_groups g WHERE g.convo_id = l.convo_id)
	AND (SELECT m.left_at IS NULL AND m.catbird_invited IS NOT TRUE FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = a.account)`
	adminsOfLink = `SELECT a.account FROM catbird_link_admins a WHERE a.creator = l.creator AND a.link_key = l.link_key AND ` + linkShared

	deleteExpiredLinksSQL = `DELETE FROM catbird_links WHERE ctid = ANY(ARRAY(SELECT ctid FROM catbird_links
	WHERE expires_at <= now() ORDER BY expires_at LIMIT @limit FOR UPDATE SKIP LOCKED))`

	eraseJoinRequestsSQL = `
WITH gone AS (
	DELETE FROM catbird_join_requests WHERE ctid = ANY(ARRAY(SELECT ctid FROM catbird_join_requests WHERE account = @account LIMIT @limit))
	RETURNING creator, link_key
)
UPDATE catbird_links l SET erased = erased + 1 FROM gone WHERE l.creator = gone.creator AND l.link_key = gone.link_key`
)
