package files

import (
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"catbird/persistence/blob"
)

const (
	// sampleSize limits how many files are compared with the database before an adoption. Their ids are random.
	sampleSize = 20_000
	// adoptionRounds is how long the result of this comparison is used.
	adoptionRounds = 40
	// probationRounds is how long a database that may be a copy watches the bucket before it adopts it: one day.
	probationRounds = 144 * adoptionRounds
	// notePrefix, followed by its key, marks a file that a database on probation has added. Sweeps delete the notes.
	notePrefix = blob.TempPrefix + "probation/"
)

// adoption is the latest comparison of an unmarked store with the database.
type adoption struct {
	instance string
	rounds   int // left until it is repeated
	files    int64
	strays   int64
	refusal  string // empty if the store may be adopted
	waiting  bool   // the database is on probation
}

// probation is what a database that may be a copy has seen in an unmarked bucket.
type probation struct {
	rounds  int
	started bool
	strays  int64 // the fewest that a comparison has found
	failed  bool  // another installation has added files
}

// judgeOrigin puts the database on probation if it may be a copy of an installation that ignores markers.
func (g *Guard) judgeOrigin(ctx context.Context, a *adoption) error {
	if g.bucket == nil || a.files == 0 {
		return nil
	}
	if interrupted, err := g.wasInterrupted(ctx); err != nil || !interrupted {
		return err
	}
	p := &g.history.probation
	if !p.started || a.strays < p.strays {
		p.started, p.strays = true, a.strays
	}
	if p.failed = p.failed || a.strays > p.strays; p.failed {
		a.refusal = filesOfOthers
	}
	a.waiting = p.rounds < probationRounds
	return nil
}

// surveyUnmarked compares a store without a marker with the database. What a copy on probation has added does not
// count against a database that is not on probation itself.
func (g *Guard) surveyUnmarked(ctx context.Context) (survey, error) {
	interrupted, err := g.wasInterrupted(ctx)
	if err != nil {
		return survey{}, err
	}
	if interrupted || g.bucket == nil {
		return g.survey(ctx, sampleSize, nil)
	}
	noted := map[string]bool{}
	for e, err := range g.store.List(ctx, notePrefix) {
		if err != nil {
			return survey{}, inStore(err)
		}
		if noted[strings.TrimPrefix(e.Key, notePrefix)] = true; len(noted) == sampleSize {
			break
		}
	}
	return g.survey(ctx, sampleSize, noted)
}

// refuseAdoption returns why a database may not adopt the files of a survey, or "". A real owner lacks only a few old
// ones. A copy lacks those that were uploaded since it was made.
func refuseAdoption(s survey) string {
	if s.strays*strayShare <= s.files && !s.newestStray.After(s.newestListed) {
		return ""
	}
	return fmt.Sprintf("no database has claimed it, and this one lacks %d of %d files", s.strays, s.files)
}

// adopt claims a store without a marker if the database lists its files.
func (g *Guard) adopt(ctx context.Context, v view, why occasion) (status Status, marked bool, err error) {
	a := &g.history.adoption
	if why == round {
		a.rounds--
		g.history.probation.rounds++
	}
	// A bucket is claimed only right after a comparison, because nodes that ignore markers may be adding files.
	if a.rounds <= 0 || a.instance != v.instance || a.refusal == "" && !a.waiting && g.bucket != nil {
		if a.refusal == "" && g.history.probeError != nil && why != round {
			return status, false, inStore(g.history.probeError)
		}
		s, err := g.surveyUnmarked(ctx)
		if err != nil {
			return status, false, err
		}
		next := adoption{instance: v.instance, rounds: adoptionRounds, files: s.files, strays: s.strays, refusal: refuseAdoption(s)}
		if err := g.judgeOrigin(ctx, &next); err != nil {
			return status, false, err
		}
		*a = next
	}
	if a.refusal != "" {
		return Status{State: Foreign, Reason: a.refusal}, false, nil
	}
	if g.bucket == nil && a.files == 0 && why != beforeWrite { // a node that stores nothing creates no directory
		return Status{State: Owned}, false, nil
	}
	if err := g.probe(ctx, why); err != nil {
		return status, false, err
	}
	if a.waiting {
		return Status{State: Resuming, Reason: onProbation}, false, nil
	}
	if now, err := g.read(ctx); err != nil || now.marked { // another node was faster
		return now.decide(g.bucket != nil), now.marked, err
	}
	if err := g.write(ctx, v, marker{Store: rand.Text(), Term: rand.Text()}); err != nil {
		if g.bucket == nil { // on a full disk, deletions must work without the marker
			return Status{State: Owned}, false, nil
		}
		return status, false, err
	}
	g.log.Info("claimed the store for files", "compared_files", a.files)
	g.history.renewed, *a = true, adoption{}
	return Status{State: Owned}, true, nil
}
