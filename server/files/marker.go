package files

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
)

const (
	markerKey = "catbird/owner"
	maxSites  = 16
	// counterSlack is how far a claim may be behind the marker. A failover can lose the last change.
	counterSlack = 1
)

// marker is the object in which a store names its owner.
type marker struct {
	Store    string   `json:"store"` // stays the same in every term
	Term     string   `json:"term"`
	Counter  int64    `json:"counter"`
	Instance string   `json:"instance"`
	Sites    []string `json:"sites"`
	Forks    []fork   `json:"forks,omitempty"` // of all terms
	// Began is when the term began, and Since is when it began or was last resumed. Both are zero if the store could
	// not have another database's files then.
	Began    time.Time `json:"began,omitzero"`
	Since    time.Time `json:"since,omitzero"`
	Adoption *adoption `json:"adoption,omitempty"`
}

func (m marker) equal(other marker) bool {
	return m.Term == other.Term && m.Counter == other.Counter && m.Instance == other.Instance
}

// view is what a store and a database say about each other.
type view struct {
	marked         bool
	beside         bool // the store is a directory beside an embedded database; see [Inodes]
	marker         marker
	objection      bool                    // a rival has shown itself in the marker's term
	claims         []persistence.FileClaim // on the marker's store
	instance, site string                  // of the database, as this node reaches it
}

// read reads the marker before the claims. The owner writes in the opposite order, so its claim is never behind.
func (g *Guard) read(ctx context.Context) (v view, err error) {
	data, err := blob.Read(ctx, g.store, markerKey)
	if err != nil && !errors.Is(err, blob.ErrNotFound) {
		return v, inStore(err)
	}
	if v.marked = err == nil; v.marked && json.Unmarshal(data, &v.marker) == nil && v.marker.Store != "" {
		if v.claims, err = g.db.FileClaims(ctx, v.marker.Store); err != nil {
			return v, err
		}
	} else {
		v.marker = marker{}
	}
	if g.bucket != nil && v.marker.Store != "" {
		if v.objection, err = g.hasObjection(ctx, v.marker.Term); err != nil {
			return v, err
		}
	}
	if v.beside = g.inodes != nil; v.beside {
		v.instance, v.site = digest(fmt.Sprint(*g.inodes)), digest(fmt.Sprint(g.inodes.Directory))
		return v, nil
	}
	location, err := g.db.Locate(ctx)
	v.instance, v.site = digest(location.Instance), digest(location.Address+" "+g.service)
	return v, err
}

// digest keeps addresses and paths out of the marker.
func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:12])
}

// claim returns the database's claim with the marker's term.
func (v view) claim() (persistence.FileClaim, bool) {
	i := slices.IndexFunc(v.claims, func(c persistence.FileClaim) bool { return c.Term == v.marker.Term })
	if i < 0 {
		return persistence.FileClaim{}, false
	}
	return v.claims[i], true
}

// current reports whether the marker names this run of the database, and this node's way to it.
func (v view) current() bool {
	return v.marker.Instance == v.instance && slices.Contains(v.marker.Sites, v.site)
}

// decide returns the state of a store that has a marker. A directory is not shared: a second database is refused
// at once, so its counter does not matter and there is nothing to wait for.
func (v view) decide(shared bool) Status {
	claim, claimed := v.claim()
	foreign := func(reason string) Status { return Status{State: Foreign, Reason: reason} }
	state := Owned
	switch {
	case v.marker.Store == "":
		return foreign(damagedMarker)
	case len(v.claims) == 0:
		return foreign(otherDatabase)
	case !claimed:
		return foreign(takenOver)
	case shared && claim.Counter+counterSlack < v.marker.Counter:
		return foreign(behind)
	case v.marker.Instance == v.instance:
	case v.beside && slices.Index(v.marker.Sites, v.site) == len(v.marker.Sites)-1:
		return foreign(otherSite)
	case v.beside:
	case !slices.Contains(v.marker.Sites, v.site):
		return foreign(otherSite)
	case shared:
		state = Resuming
	}
	return Status{State: state, Files: claim.Files, Strays: claim.Strays}
}

// write raises the counter of m, and makes m the store's marker for the database of v.
func (g *Guard) write(ctx context.Context, v view, m marker) error {
	m.Counter++
	m.Instance = v.instance
	m.Sites = append(slices.DeleteFunc(slices.Clone(m.Sites), func(s string) bool { return s == v.site }), v.site)
	m.Sites = m.Sites[max(0, len(m.Sites)-maxSites):]
	if err := g.db.SaveFileClaim(ctx, m.Store, m.Term, m.Counter); err != nil {
		return err
	}
	data, err := json.Marshal(m)
	if err != nil {
		return err
	}
	write := func() error { return inStore(blob.Write(ctx, g.store, markerKey, data)) }
	if db, ok := g.db.(reserveHolder); ok && g.bucket == nil {
		return db.UseReserve(ctx, write) // without a marker, no file could be deleted from a full disk
	}
	return write()
}

// reserveHolder is a database that has reserved space on this node's disk.
type reserveHolder interface {
	UseReserve(ctx context.Context, write func() error) error
}
