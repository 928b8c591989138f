package files

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"

	"catbird/conversation"
)

const (
	// sampleSize limits how many files are compared with the database before an adoption. Their ids are random.
	sampleSize = 20_000
	// adoptionRounds is how long the result of this comparison is used.
	adoptionRounds = 40
)

// adoption is the latest comparison of an unmarked store with the database.
type adoption struct {
	instance string
	rounds   int // left until it is repeated
	files    int64
	refusal  string // empty if the store may be adopted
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
	}
	// A bucket is claimed only right after a comparison, because nodes that ignore markers may be adding files.
	if a.rounds <= 0 || a.instance != v.instance || a.refusal == "" && g.bucket != nil {
		if a.refusal == "" && g.history.probeError != nil && why != round {
			return status, false, inStore(g.history.probeError)
		}
		s, err := g.survey(ctx, sampleSize)
		if err != nil {
			return status, false, err
		}
		*a = adoption{instance: v.instance, rounds: adoptionRounds, files: s.files, refusal: refuseAdoption(s)}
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

// Take makes the database the owner of the store. The nodes of every other database stop changing it.
//
// Unless force is set, it refuses with InvalidRequest if it has seen another database at work in the store, or if
// the database has nothing to do with the store's files.
func (g *Guard) Take(ctx context.Context, force bool) (Status, error) {
	if _, err := g.check(ctx, beforeDelete); err != nil {
		return Status{}, err
	}
	if err := g.startTerm(ctx, force); err != nil {
		return Status{}, err
	}
	return g.check(ctx, beforeWrite)
}

func (g *Guard) startTerm(ctx context.Context, force bool) error {
	done, err := g.takeTurn(ctx)
	if err != nil {
		return err
	}
	defer done()
	v, err := g.read(ctx)
	if err != nil {
		return err
	}
	if !force && g.Status().State != Owned {
		if err := g.checkTake(ctx, v); err != nil {
			return err
		}
	}
	// After a restore, the messages of these uploads may be in the database that was replaced.
	if err := g.db.HoldUnattachedUploads(ctx, hold); err != nil {
		return err
	}
	if err := g.write(ctx, v, marker{Store: cmp.Or(v.marker.Store, rand.Text()), Term: rand.Text()}); err != nil {
		return err
	}
	g.history.adoption = adoption{}
	g.log.Info("took over the store for files", "forced", force)
	return nil
}

func (g *Guard) checkTake(ctx context.Context, v view) error {
	if h := &g.history; h.contested && h.unchanged <= renewRounds+1 {
		return conversation.NewError(conversation.InvalidRequest,
			"the nodes of another database have used this store in the last two minutes; stop them and wait, or use --force")
	}
	if len(v.claims) > 0 {
		return nil
	}
	s, err := g.survey(ctx, sampleSize)
	if err == nil && s.strays*2 > s.files {
		return conversation.NewError(conversation.InvalidRequest,
			"this database has never owned this store, and lacks %d of its %d files; check DATABASE_URL and S3_BUCKET, or use --force", s.strays, s.files)
	}
	return err
}
