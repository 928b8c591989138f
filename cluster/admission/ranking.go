package admission

import (
	"cmp"
	"time"

	"catbird/cluster/membership"
)

// group is the members that use one database.
type group struct {
	database    uint64
	names       []string
	established int
	connected   int       // established members that reach the database
	serving     int       // members that have been admitted
	oldest      time.Time // the earliest start of a member
	eligible    bool      // not all members are refused
}

// groupByDatabase returns the groups of members by the identity of their database.
func groupByDatabase(members []membership.Member) map[uint64]*group {
	groups := map[uint64]*group{}
	for _, m := range members {
		g := groups[m.Database.ID]
		if g == nil {
			g = &group{database: m.Database.ID, oldest: m.Started}
			groups[g.database] = g
		}
		g.add(m)
	}
	return groups
}

func (g *group) add(m membership.Member) {
	g.names = append(g.names, m.Name)
	g.eligible = g.eligible || m.Database.Standing != membership.Refused
	if m.Database.Standing == membership.Established {
		g.established++
		if m.Database.Connected {
			g.connected++
		}
	}
	if m.State != membership.Joining {
		g.serving++
	}
	if m.Started.Before(g.oldest) {
		g.oldest = m.Started
	}
}

// outranks reports whether the database of g is preferred to that of o. Nodes with the same view
// agree. Clocks only break a tie between groups that both serve, or both do not.
func (g *group) outranks(o *group) bool {
	return cmp.Or(
		cmp.Compare(g.connected, o.connected),
		cmp.Compare(g.established, o.established),
		cmp.Compare(len(g.names), len(o.names)),
		cmp.Compare(g.serving, o.serving),
		o.oldest.Compare(g.oldest),
		cmp.Compare(g.database, o.database),
	) > 0
}

// first returns the group that may serve, or nil if all members are refused.
func first(groups map[uint64]*group) (best *group) {
	for _, g := range groups {
		if g.eligible && (best == nil || g.outranks(best)) {
			best = g
		}
	}
	return best
}
