package postgres

import "catbird/persistence/sqlstore"

// These expressions are for the query that finds who gets a notification about a request to join.
const (
	linkLive       = sqlstore.LinkLive
	requestWaits   = sqlstore.RequestWaits
	requestsOfLink = `FROM catbird_join_requests r WHERE r.creator = l.creator AND r.link_key = l.link_key`
	adminsOfLink   = `SELECT a.account FROM catbird_link_admins a WHERE a.creator = l.creator AND a.link_key = l.link_key AND ` + sqlstore.LinkShared
)
