package files

import (
	"context"
	"slices"
)

// maxForks is the number of restarts that a marker remembers.
const maxForks = 64

// fork is a point at which another instance continued a term without a takeover. That is a restart or a failover,
// unless a database turns up that has stopped at this point: it may be the original, and the other one a clone.
type fork struct {
	Term    string `json:"term"`
	Counter int64  `json:"counter"` // the last one of the previous instance
}

// resumed returns the marker with a fork. Its counter jumps, so that the previous instance is behind at once.
func (m marker) resumed() marker {
	m.Forks = append(slices.Clone(m.Forks[max(0, len(m.Forks)+1-maxForks):]), fork{m.Term, m.Counter})
	m.Counter += counterSlack + 1
	return m
}

// Lineage says in which terms the owner of a store was this database, or the one that it is a backup of.
type Lineage struct {
	// Current is the term of the marker if the store is Owned, and otherwise "".
	Current string
	// Terms includes Current. In any other term, the owner may have been a staging copy.
	Terms []string
}

// Lineage reads the marker and the database's claims. The result covers everything that was read from the store
// before the call.
func (g *Guard) Lineage(ctx context.Context) (l Lineage, err error) {
	v, err := g.read(ctx)
	if err != nil {
		return l, err
	}
	if v.decide(g.bucket != nil).State == Owned {
		l.Current = v.marker.Term
	}
	for _, c := range v.claims {
		// The claim is one ahead if the owner stopped before it had written the marker.
		stoppedAt := func(f fork) bool {
			return f.Term == c.Term && f.Counter-counterSlack <= c.Counter && c.Counter <= f.Counter+1
		}
		if !slices.ContainsFunc(v.marker.Forks, stoppedAt) {
			l.Terms = append(l.Terms, c.Term)
		}
	}
	return l, nil
}
