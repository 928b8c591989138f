package files

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"catbird/persistence"
)

// maxForks is the number of restarts and takeovers that a marker remembers.
const maxForks = 64

// fork is a point at which another instance continued. Within a term, that is a restart or a failover, unless a
// database turns up that has stopped at this point: it may be the original, and the other one a clone.
type fork struct {
	Term    string   `json:"term"`
	Counter int64    `json:"counter"`         // the last one of the previous instance
	Sites   []string `json:"sites,omitempty"` // of the previous instance
	// Instance is the one that has continued the term. It is "" if a new term began.
	Instance string `json:"instance,omitempty"`
}

// ends reports whether a database with this claim has stopped at f. The claim is one ahead if it stopped before it
// had written the marker.
func (f fork) ends(c persistence.FileClaim) bool {
	return f.Term == c.Term && f.Counter-counterSlack <= c.Counter && c.Counter <= f.Counter+1
}

// point starts the names of all attempts to continue at the same point as f.
func (f fork) point() string { return fmt.Sprintf("%s-%d-", f.Term, f.Counter) }

// name identifies the time in which the instance was Resuming.
func (f fork) name() string { return f.point() + f.Instance }

// attempt returns the fork that the database of v adds if it resumes.
func (v view) attempt() fork {
	return fork{v.marker.Term, v.marker.Counter, v.marker.Sites, v.instance}
}

func (m marker) forksWith(f fork) []fork {
	return append(slices.Clone(m.Forks[max(0, len(m.Forks)+1-maxForks):]), f)
}

// resumed returns the marker with a fork. Its counter jumps, so that the previous instance is behind at once.
func (v view) resumed(now time.Time) marker {
	m := v.marker
	m.Forks, m.Since = m.forksWith(v.attempt()), now
	m.Counter += counterSlack + 1
	return m
}

// Lineage says in which terms the owner of a store was this database, or the one that it is a backup of.
type Lineage struct {
	// Current is the term of the marker if the store is Owned. A database that is Resuming after a restart may be a
	// clone, so it has a name of its own, which counts as a term. Otherwise Current is "".
	Current string
	// Terms includes Current. In any other term, the owner may have been a staging copy.
	Terms []string

	marker marker
	owned  bool
}

// Refutes reports whether name is that of a database that was Resuming while the owner was still at work.
func (l Lineage) Refutes(name string) bool {
	m := l.marker
	if !strings.HasPrefix(name, m.Term+"-") || slices.Contains(l.Terms, name) {
		return false
	}
	stops := slices.Clone(m.Forks)
	if !l.owned { // the owner may have stopped for good
		stops = append(stops, fork{Term: m.Term, Counter: m.Counter})
	}
	return !slices.ContainsFunc(stops, func(f fork) bool { return strings.HasPrefix(name, f.point()) })
}

// Lineage reads the marker and the database's claims. The result covers everything that was read from the store
// before the call.
func (g *Guard) Lineage(ctx context.Context) (l Lineage, err error) {
	v, err := g.read(ctx)
	if err != nil {
		return l, err
	}
	l.marker = v.marker
	if state := v.decide(g.bucket != nil).State; state == Owned {
		l.Current, l.owned = v.marker.Term, true
	} else if state == Resuming {
		l.Current = v.attempt().name()
		l.Terms = append(l.Terms, l.Current)
	}
	for _, c := range v.claims {
		if slices.ContainsFunc(v.marker.Forks, func(f fork) bool { return f.Instance != "" && f.ends(c) }) {
			continue
		}
		l.Terms = append(l.Terms, c.Term)
		for _, f := range v.marker.Forks {
			if f.Term == c.Term && f.Instance != "" {
				l.Terms = append(l.Terms, f.name())
			}
		}
	}
	return l, nil
}
