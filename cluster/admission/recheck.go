package admission

import (
	"slices"
	"time"

	"catbird/cluster/membership"
)

// recheckInterval is how often a node reads the identity of its database while a disagreement lasts.
const recheckInterval = 2 * time.Second

// recheck calls Config.Recheck from time to time while members announce other databases than this node's. This node's
// own identity may be the outdated one: an open connection does not show that the database's address has moved, or that
// the database server has restarted.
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

// awaitsOthers reports whether this node has just moved to another database while members still serve from a different
// one. Their database may be a standby, where their reads would miss the writes of this node.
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
