package files

import (
	"context"
	"errors"
	"slices"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
)

// objectionPrefix, followed by a term, is the key of an object that stops all deletions in that term.
const objectionPrefix = "catbird/rival/"

func (g *Guard) hasObjection(ctx context.Context, term string) (bool, error) {
	_, err := g.store.Stat(ctx, objectionPrefix+term)
	if errors.Is(err, blob.ErrNotFound) {
		return false, nil
	}
	return err == nil, inStore(err)
}

// object stops the deletions of the marker's term. It adds an object, and replaces none.
func (g *Guard) object(ctx context.Context, v view) error {
	if v.objection {
		return nil
	}
	return inStore(blob.Write(ctx, g.store, objectionPrefix+v.marker.Term, []byte(v.instance)))
}

// displaced reports whether the database was the owner until another one took its place.
func (v view) displaced() bool {
	last, found := v.claim()
	for _, f := range slices.Backward(v.marker.Forks) {
		if i := slices.IndexFunc(v.claims, func(c persistence.FileClaim) bool { return c.Term == f.Term }); !found && i >= 0 {
			last, found = v.claims[i], true
		}
		if found && f.ends(last) && slices.Contains(f.Sites, v.site) {
			return true
		}
	}
	return false
}

// contest objects if the database may be the rightful owner of a Foreign bucket. If it has as good a claim as the
// database that has adopted the bucket, it may add files, and adopts the bucket when the other one is silent.
func (g *Guard) contest(ctx context.Context, v view, status Status, why occasion) (Status, error) {
	a, listsFiles := v.marker.Adoption, false
	if _, claimed := v.claim(); a != nil && !claimed {
		s, err := g.compare(ctx, v, a.First)
		if err != nil {
			return status, err
		}
		listsFiles = s.files > 0 && s.adoptable()
	}
	if !listsFiles && !v.displaced() {
		return status, nil
	}
	if err := g.object(ctx, v); err != nil || !listsFiles || a.Taken {
		return status, err
	}
	if err := g.probe(ctx, why); err != nil || why != round || g.history.unchanged < quietRounds {
		return Status{State: Contested}, err
	}
	if now, err := g.read(ctx); err != nil || !now.marker.equal(v.marker) {
		return Status{State: Contested}, err
	}
	return g.beginTerm(ctx, v, false)
}

// watch reports whether the owner has a rival. Nodes that ignore markers show themselves only by their uploads.
func (g *Guard) watch(ctx context.Context, v view) (contested bool, err error) {
	if v.objection || v.marker.Adoption == nil {
		return v.objection, nil
	}
	s, err := g.compare(ctx, v, time.Time{})
	if err != nil {
		return false, err
	}
	return g.objectToUploads(ctx, v, s)
}

// objectToUploads objects in the name of another installation if that has added files since the adoption.
func (g *Guard) objectToUploads(ctx context.Context, v view, s survey) (contested bool, err error) {
	if v.marker.Adoption == nil || !s.newestStray.After(v.marker.Began) {
		return false, nil
	}
	return true, g.object(ctx, v)
}
