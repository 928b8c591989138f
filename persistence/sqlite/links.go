package sqlite

import (
	"strings"

	"catbird/persistence/sqlstore"
)

const requestOfLink = `r.creator = l.creator AND r.link_key = l.link_key`

// These expressions are for selectInvitees, in which ?7 is the time.
var (
	linkLive     = strings.ReplaceAll(dialect.Translate(sqlstore.LinkLive), "?1", "?7")
	linkShared   = `a.creator = l.creator AND a.link_key = l.link_key AND ` + dialect.Translate(sqlstore.LinkShared)
	requestWaits = dialect.Translate(sqlstore.RequestWaits)
)
