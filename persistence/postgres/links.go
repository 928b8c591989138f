package postgres

import "catbird/persistence/sqlstore"

// These expressions are for the query that finds who gets a notification about a request to join.
const (
	linkLive       = sqlstore.LinkLive
	requestWaits   = sqlstore.RequestWaits
	requestsOfLink = `FROM catbird_join_requests r WHERE r.creator = l.creator AND r.link_key = l.link_key`

	// adminsOfLink are the accounts that l is shared with.
	adminsOfLink = `SELECT a.account FROM (SELECT string_to_array(admins, ' ') AS admins FROM catbird_groups WHERE convo_id = l.convo_id OFFSET 0) g,
		unnest(g.admins) a (account)
	WHERE a.account <> l.creator AND l.creator = ANY(g.admins)
		AND (SELECT m.left_at IS NULL AND m.catbird_invited IS NOT TRUE FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = a.account)`
)
