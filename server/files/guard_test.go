package files

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/persistence/blob"
	"catbird/test/fakes3"
)

// production returns a bucket with files, its database and a node.
func production(t *testing.T) (*fakes3.Bucket, *database, *node) {
	t.Helper()
	t.Parallel()
	bucket, db := fakes3.Start(t), newDatabase(t)
	fill(t, bucket, db, 3, 0, 0)
	return bucket, db, onBucket(t, bucket, db).is(Owned, "")
}

// established is production a week after the adoption.
func established(t *testing.T) (*fakes3.Bucket, *database, *node) {
	t.Helper()
	bucket, db, n := production(t)
	n.after(hold).now = time.Now
	return bucket, db, n
}

func TestOtherDatabasesChangeNothing(t *testing.T) {
	bucket, db, owner := production(t)
	onBucket(t, bucket, newDatabase(t)).is(Foreign, otherDatabase).changesNothing(bucket)
	onBucket(t, bucket, db.snapshot(t)).is(Foreign, otherSite).changesNothing(bucket) // although the owner is silent
	old := db.clone(t)
	owner.rounds(3*renewRounds).is(Owned, "")
	onBucket(t, bucket, old).is(Foreign, behind).changesNothing(bucket)
}

func TestCloneNeverWinsFromTheOriginal(t *testing.T) {
	bucket, db, owner := production(t)
	key := bucket.Keys("uploads/")[0]
	cloned := db.clone(t)
	clone := onBucket(t, bucket, cloned).is(Resuming, "")
	bucket.Intercept(fakes3.Deny(http.MethodGet)) // an outage does not count as silence
	clone.rounds(2*quietRounds).is(Unusable, "")
	bucket.Intercept(nil)
	for range 2 * quietRounds {
		clone.rounds(1)
		if !errors.Is(clone.Delete(t.Context(), key), ErrNotOwned) || !errors.Is(blob.Write(t.Context(), clone, key, nil), ErrNotOwned) {
			t.Fatal("the clone has changed a file")
		}
		owner.rounds(1).is(Owned, "")
	}
	if problem := clone.Status().Problems()[0]; strings.Contains(problem, "files take") {
		t.Errorf("the clone recommends a takeover from a running owner: %s", problem)
	}
	clone.is(Foreign, behind).changesNothing(bucket)
}

// A copy that has just started has not seen the marker change yet. An owner that has restarted does not change it.
func TestTakeRefusesWhileTheOwnerRuns(t *testing.T) {
	for _, restarted := range []bool{false, true} {
		t.Run(fmt.Sprint("restarted=", restarted), func(t *testing.T) {
			bucket, db, owner := production(t)
			copied := db.snapshot(t)
			if restarted {
				owner = onBucket(t, bucket, db.restart(t)).is(Resuming, "")
			}
			staging := onBucket(t, bucket, copied)
			copied.onRead = func() { owner.rounds(1) }
			if err := staging.take(false); err == nil || !strings.Contains(err.Error(), "another database") {
				t.Fatalf("got %v, want a refusal", err)
			}
			copied.onRead = nil
			owner.rounds(quietRounds).is(Owned, "")
			must(t, staging.take(true))
			staging.is(Owned, "")
		})
	}
}

// The clone looks like a restart while the original is stopped. What it records is not the original's history.
func TestLineageEndsWhereACloneHasResumed(t *testing.T) {
	bucket, db, owner := production(t)
	backup := db.snapshot(t)
	owner.rounds(4 * renewRounds)
	term := owner.lineage().Current
	cloned := db.clone(t)
	clone := onBucket(t, bucket, cloned).is(Resuming, "")
	attempt := clone.lineage().Current
	if attempt == term || !owner.lineage().Refutes(attempt) {
		t.Errorf("the owner of the term %s does not refute what a clone writes as %s", term, attempt)
	}
	clone.rounds(quietRounds).is(Owned, "")
	onBucket(t, bucket, cloned.restart(t)).rounds(quietRounds).is(Owned, "")
	if l := owner.lineage(); len(l.Terms) > 0 { // even before its next round
		t.Errorf("the original has the lineage %+v", l)
	}
	must(t, owner.rounds(1).is(Foreign, behind).take(false))
	if l := owner.lineage(); !slices.Equal(l.Terms, []string{l.Current}) {
		t.Errorf("after the takeover, the original has the lineage %+v", l)
	}
	if l := onBucket(t, bucket, backup).lineage(); len(l.Terms) != 3 || !slices.Equal(l.Terms[:2], []string{term, attempt}) {
		t.Errorf("an older backup has the lineage %+v, want %s and its two restarts", l, term)
	}
}

func TestRestartNeedsNoCommand(t *testing.T) {
	bucket, db, _ := production(t)
	onBucket(t, bucket, db).is(Owned, "") // a node has restarted
	db = db.restart(t)
	a, b := onBucket(t, bucket, db).is(Resuming, ""), onBucket(t, bucket, db)
	must(t, a.AllowUpload(t.Context()))
	must(t, blob.Write(t.Context(), a, "new", nil))
	if problems := a.Status().Problems(); len(problems) > 0 {
		t.Errorf("problems: %v", problems)
	}
	a.rounds(quietRounds-1).is(Resuming, "").rounds(1).is(Owned, "")
	must(t, b.Delete(t.Context(), "new"))
}

func TestTakeoverAndItsUndoing(t *testing.T) {
	bucket, db, original := production(t)
	backup := db.snapshot(t)
	restored, second := onBucket(t, bucket, backup).is(Foreign, ""), onBucket(t, bucket, backup)
	must(t, restored.take(false))
	must(t, second.AllowUpload(t.Context()))
	restored.is(Owned, "")
	original.deletesNothing(bucket) // even before its next round
	original.is(Foreign, takenOver).changesNothing(bucket)
	must(t, original.take(false))
	restored.deletesNothing(bucket).changesNothing(bucket)
	must(t, original.take(false))

	stranger := onBucket(t, bucket, newDatabase(t))
	if err := stranger.take(false); err == nil || !strings.Contains(err.Error(), "lacks 3 of its 3 files") {
		t.Errorf("a takeover by an empty database: %v", err)
	}
	original.rounds(1).is(Owned, "")
	must(t, stranger.take(true))
	stranger.is(Owned, "")
}

func TestDamagedMarker(t *testing.T) {
	bucket, _, n := production(t)
	bucket.Set(markerKey, "{", time.Now())
	n.rounds(1).is(Foreign, damagedMarker).changesNothing(bucket)
	must(t, n.take(false))
	n.is(Owned, "")
}

func TestAdoption(t *testing.T) {
	for name, c := range map[string]struct {
		listed, strays int
		strayAge       time.Duration
		adopted        bool
	}{
		"an empty bucket":       {0, 0, 0, true},
		"a few old strays":      {18, 2, 2 * time.Hour, true},
		"an empty database":     {0, 120, 2 * time.Hour, false},
		"only some of them":     {8, 2, 2 * time.Hour, false},
		"all except the newest": {19, 1, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bucket, db := fakes3.Start(t), newDatabase(t)
			fill(t, bucket, db, c.listed, c.strays, c.strayAge)
			if n := onBucket(t, bucket, db); c.adopted {
				n.is(Owned, "")
			} else {
				n.is(Foreign, "no database has claimed it").changesNothing(bucket)
			}
		})
	}
}

func TestFailuresOfTheBucketAreReportedUntilTheyEnd(t *testing.T) {
	bucket, _, n := production(t)
	for _, method := range []string{http.MethodGet, http.MethodPut, http.MethodDelete} {
		bucket.Intercept(fakes3.Deny(method))
		if got := n.rounds(renewRounds).Status().Failure; !strings.Contains(got, method+" with status 403 AccessDenied") {
			t.Errorf("without %s: %q", method, got)
		}
		if method == http.MethodPut { // a full bucket
			must(t, n.Delete(t.Context(), bucket.Keys("uploads/")[0]))
		}
		bucket.Intercept(nil)
		if got := n.rounds(1).is(Owned, "").Status().Failure; got != "" {
			t.Errorf("with %s: %q", method, got)
		}
	}
}

func TestDirectory(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "blobs")
	dir, err := blob.OpenDir(path)
	must(t, err)
	on := func(db *database, embedded bool) *node {
		if embedded {
			return newNode(t, Config{Store: dir, Database: db, Embedded: &Inodes{1, 2}})
		}
		return newNode(t, Config{Store: dir, Database: db})
	}
	db := newDatabase(t)
	n := on(db, false).is(Owned, "")
	if _, err := os.Stat(path); err == nil {
		t.Error("a node without files has created the directory")
	}
	must(t, n.AllowUpload(t.Context()))
	key := db.record(t)
	must(t, blob.Write(t.Context(), n, key, nil))
	on(db.snapshot(t), false).is(Foreign, otherSite)
	if err := on(newDatabase(t), true).is(Foreign, otherDatabase).Delete(t.Context(), key); !errors.Is(err, ErrNotOwned) {
		t.Errorf("a node without DATABASE_URL: %v", err)
	}
	db = db.restart(t)
	on(db, false).is(Owned, "")

	// An older backup of an embedded database is put beside the files.
	must(t, on(db, true).take(true))
	backup := db.snapshot(t)
	must(t, blob.Write(t.Context(), dir, db.record(t), nil))
	backup.elapsed = hold
	restored := on(backup, true).is(Owned, "")
	for range 2 {
		restored.sweeps(0, Sweep{Files: 2, Strays: 1, Refused: true})
	}

	// A copy of the database shares the directory, or has a copy of it.
	newNode(t, Config{Store: dir, Database: backup.snapshot(t), Embedded: &Inodes{1, 3}}).is(Foreign, otherSite)
	newNode(t, Config{Store: dir, Database: backup.snapshot(t), Embedded: &Inodes{4, 3}}).is(Owned, "")
}
