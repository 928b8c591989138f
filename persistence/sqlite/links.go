package sqlite

import (
	"strings"

	"catbird/persistence/sqlstore"
)

const requestOfLink = `r.creator = l.creator AND r.link_key = l.link_key`

// These expressions are for selectInvitees, in which ?7 is the time.
var (
	linkLive     = strings.ReplaceAll(dialect.Translate(sqlstore.LinkLive), "?1", "?7")
	requestWaits = dialect.Translate(sqlstore.RequestWaits)

	// linksWithAdmins joins each l with the accounts that it is shared with, in a.value. No DID needs escaping in JSON.
	linksWithAdmins = `catbird_links l CROSS JOIN catbird_groups g ON g.convo_id = l.convo_id AND instr(' ' || g.admins || ' ', ' ' || l.creator || ' ')
		CROSS JOIN json_each('["' || replace(g.admins, ' ', '","') || '"]') a ON a.value <> l.creator AND EXISTS (
			SELECT 1 FROM members m WHERE m.convo_id = l.convo_id AND m.member_did = a.value AND m.left_at IS NULL AND m.catbird_invited IS NOT TRUE)`
)
