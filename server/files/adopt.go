package files

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"
)

const (
	// sampleSize limits how many files are compared with the database. Their ids are random.
	sampleSize = 20_000
	// comparisonRounds is how long the result of a comparison is used.
	comparisonRounds = 40
)

// adoption is in the marker of a bucket that had files before it had an owner. Their database may be another one,
// whose nodes ignore markers. It is removed when a term has lasted for hold without a rival.
type adoption struct {
	First time.Time `json:"first"` // when the bucket got its marker
	Taken bool      `json:"taken"` // the term began with a takeover
}

// comparison is the latest survey of a sample, and what it was made for.
type comparison struct {
	survey
	instance, term string
	afterHold      bool // the end of the hold needs a new one
	rounds         int  // left until it is repeated
}

// compare surveys a sample of the files, unless a recent result exists. It leaves out the strays that were added
// from ignoreFrom on, unless that is zero.
func (g *Guard) compare(ctx context.Context, v view, ignoreFrom time.Time) (survey, error) {
	c, afterHold := &g.history.comparison, g.holdEnd(v.marker.Began).IsZero()
	if c.rounds <= 0 || c.instance != v.instance || c.term != v.marker.Term || c.afterHold != afterHold {
		s, err := g.survey(ctx, sampleSize, ignoreFrom)
		if err != nil {
			return s, err
		}
		*c = comparison{s, v.instance, v.marker.Term, afterHold, comparisonRounds}
	}
	return c.survey, nil
}

// adoptable reports whether the files may be the database's. A real owner lacks only a few old ones. A copy lacks
// those that were uploaded since it was made.
func (s survey) adoptable() bool {
	return s.strays*strayShare <= s.files && !s.newestStray.After(s.newestListed)
}

// adopt claims a store without a marker if the database lists its files.
func (g *Guard) adopt(ctx context.Context, v view, why occasion) (status Status, marked bool, err error) {
	// A bucket is claimed only right after a comparison, because nodes that ignore markers may be adding files.
	if h := &g.history; g.bucket != nil && h.comparison.adoptable() {
		if h.probeError != nil && why != round {
			return status, false, inStore(h.probeError)
		}
		h.comparison.rounds = 0
	}
	s, err := g.compare(ctx, v, time.Time{})
	if err != nil {
		return status, false, err
	}
	if !s.adoptable() {
		return Status{State: Foreign, Reason: fmt.Sprintf("no database has claimed it, and this one lacks %d of %d files", s.strays, s.files)}, false, nil
	}
	if g.bucket == nil && s.files == 0 && why != beforeWrite { // a node that stores nothing creates no directory
		return Status{State: Owned}, false, nil
	}
	if err := g.probe(ctx, why); err != nil {
		return status, false, err
	}
	if now, err := g.read(ctx); err != nil || now.marked { // another node was faster
		return now.decide(g.bucket != nil), now.marked, err
	}
	m := marker{Store: rand.Text(), Term: rand.Text()}
	if s.files > 0 {
		m = g.nextTerm(v, false)
	}
	if err := g.write(ctx, v, m); err != nil {
		if g.bucket == nil { // on a full disk, deletions must work without the marker
			return Status{State: Owned}, false, nil
		}
		return status, false, err
	}
	g.log.Info("claimed the store for files", "compared_files", s.files)
	g.history.renewed = true
	return Status{State: Owned, HeldUntil: g.holdEnd(m.Since)}, true, nil
}
