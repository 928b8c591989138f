package admission

import (
	"slices"
	"time"

	"catbird/cluster/membership"
)

// recheckInterval is how often a node reads the identity of its database while a disagreement lasts.
const recheckInterval = 2 * time.Second

// recheck has the identity of the database read again while members announce other ones. An open
// connection shows neither that the database's address has moved, nor that its engine has restarted.
func (g *Guard) recheck(s survey, own membership.Database) {
	var others []uint64
	for id := range s.groups {
		if id != own.ID && id != 0 {
			others = append(others, id)
		}
	}
	isNew := slices.ContainsFunc(others, func(id uint64) bool { return !slices.Contains(g.disputed, id) })
	g.disputed = others
	if isNew || len(others) > 0 && time.Since(g.rechecked) >= recheckInterval {
		g.rechecked = time.Now()
		g.cfg.Recheck()
	}
}

// awaitsOthers reports whether this node has just moved to another database, and members still serve
// from a different one. That may be a standby, whose reads would miss the writes of this node.
func (g *Guard) awaitsOthers(s survey, own membership.Database) bool {
	if !g.served || time.Since(g.database.Load().since) >= settleTime {
		return false
	}
	for id, other := range s.groups {
		if id != own.ID && other.serving > 0 {
			return true
		}
	}
	return false
}
