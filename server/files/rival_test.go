package files

import (
	"errors"
	"slices"
	"testing"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/test/fakes3"
)

// holds checks whether the node postpones the deletion of a file that is an hour old. It never holds a new file, or
// one that it has held before.
func (n *node) holds(want bool) *node {
	n.t.Helper()
	old := time.Now().Add(-time.Hour)
	expired := []persistence.ExpiredUpload{{ID: "new", CreatedAt: n.now()}, {ID: "held", CreatedAt: old, Held: true}, {ID: "old", CreatedAt: old}}
	due, err := n.Hold(n.t.Context(), expired)
	if want {
		expired = expired[:2]
	}
	if err != nil || !slices.Equal(due, expired) {
		n.t.Fatalf("due: %v, %v; want %v", due, err, expired)
	}
	return n
}

func TestEveryWayToTheBucketHoldsOlderFiles(t *testing.T) {
	bucket, db, n := production(t)
	n.holds(true).after(hold - time.Hour).holds(true).after(hold).holds(false)
	must(t, n.take(true))
	n.holds(true).after(2*hold + time.Hour).holds(false)
	n = onBucket(t, bucket, db.restart(t)).is(Resuming, "")
	if _, err := n.Hold(t.Context(), []persistence.ExpiredUpload{{}}); !errors.Is(err, ErrNotOwned) {
		t.Errorf("while resuming: %v", err)
	}
	n.rounds(quietRounds).holds(true)
	onBucket(t, fakes3.Start(t), newDatabase(t)).holds(false) // an empty bucket has nobody's files
}

func TestDisplacedOwnerStopsAllDeletions(t *testing.T) {
	bucket, db, original := established(t)
	bystander, cloned := db.snapshot(t), db.clone(t)
	clone := onBucket(t, bucket, cloned).rounds(quietRounds).is(Owned, "")
	onBucket(t, bucket, bystander).changesNothing(bucket)
	clone.rounds(1).is(Owned, "")

	original.rounds(1).is(Foreign, behind)
	clone.deletesNothing(bucket).after(2*hold).is(Contested, "").deletesNothing(bucket)
	must(t, clone.AllowUpload(t.Context()))
	onBucket(t, bucket, cloned.restart(t)).rounds(2*quietRounds).is(Contested, "").deletesNothing(bucket)

	must(t, original.take(false))
	old := db.clone(t)
	original.rounds(3*renewRounds).is(Owned, "")
	onBucket(t, bucket, old).is(Foreign, behind).changesNothing(bucket) // its displacement is in the past
}

func TestRivalOfAnAdoption(t *testing.T) {
	t.Parallel()
	bucket, db := fakes3.Start(t), newDatabase(t)
	fill(t, bucket, db, 3, 0, 0)
	copied, older := db.snapshot(t), newDatabase(t)
	staging := onBucket(t, bucket, copied).is(Owned, "")
	bucket.Set(copied.record(t), "x", time.Now())
	onBucket(t, bucket, older).changesNothing(bucket)

	original := onBucket(t, bucket, db).is(Contested, "")
	for range 2 * quietRounds {
		staging.rounds(1).is(Contested, "").deletesNothing(bucket)
		original.rounds(1).is(Contested, "").deletesNothing(bucket)
	}
	must(t, original.AllowUpload(t.Context()))
	original.rounds(quietRounds).is(Owned, "").holds(true)

	// After the operator's decision, the other one can only object.
	must(t, original.take(false))
	staging.rounds(1).changesNothing(bucket)
	original.rounds(1).is(Contested, "")
}

func TestUploadsOfNodesThatIgnoreMarkers(t *testing.T) {
	bucket, db, n := production(t)
	bucket.Set(strayKey(), "x", time.Now())
	if _, err := n.Sweep(t.Context(), 1); !errors.Is(err, ErrNotOwned) {
		t.Errorf("a sweep: %v", err)
	}
	must(t, n.take(false))
	n.is(Owned, "")
	bucket.Set(strayKey(), "x", time.Now())
	n.after(2*hold).is(Contested, "").deletesNothing(bucket)
	onBucket(t, bucket, db).is(Contested, "")
}

func TestSweepRemovesTheUploadsOfAWaitingCopy(t *testing.T) {
	bucket, db, owner := established(t)
	fill(t, bucket, db, 7, 0, 0)
	cloned := db.clone(t)
	must(t, blob.Write(t.Context(), onBucket(t, bucket, cloned).is(Resuming, ""), cloned.record(t), nil))
	db.elapsed = hold
	owner.sweeps(0, Sweep{Files: 11, Strays: 1})
	owner.sweeps(0, Sweep{Files: 10, Deleted: 1})
}
