package files

import (
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/persistence/blob"
)

func (n *node) sweeps(confirmed int64, want Sweep) {
	n.t.Helper()
	if got, err := n.Sweep(n.t.Context(), confirmed); err != nil || got != want {
		n.t.Fatalf("sweep = %+v, %v, want %+v", got, err, want)
	}
}

func TestSweepWaitsAndLogs(t *testing.T) {
	bucket, db, n := production(t)
	stray := fill(t, bucket, db, 7, 1, 100*hold)[0]
	kept := []string{blob.TempPrefix + "new", "other/file", "uploads/not-an-id"}
	for _, key := range kept {
		bucket.Set(key, "x", time.Now())
	}
	bucket.Set(blob.TempPrefix+"old", "x", time.Now().Add(-2*tempAge))
	db.elapsed = hold - time.Hour
	n.sweeps(0, Sweep{Files: 11, Strays: 1})
	n.sweeps(0, Sweep{Files: 11, Strays: 1})
	db.elapsed = hold
	must(t, n.take(false)) // the time starts again
	n.sweeps(0, Sweep{Files: 11, Strays: 1})
	n.sweeps(0, Sweep{Files: 10, Deleted: 1})
	left := bucket.Keys("")
	for _, key := range []string{stray, blob.TempPrefix + "old"} {
		if slices.Contains(left, key) || !strings.Contains(n.logged.String(), key) {
			t.Errorf("%s was not deleted and logged", key)
		}
	}
	if want := 10 + len(kept) + 1; len(left) != want {
		t.Errorf("left: %v, want %d objects with the marker", left, want)
	}
}

func TestLargeDeletionNeedsConfirmation(t *testing.T) {
	bucket, db, n := production(t)
	fill(t, bucket, db, 0, 20, 100*hold)
	db.elapsed = hold
	for range 2 {
		n.sweeps(0, Sweep{Files: 23, Strays: 20, Refused: true})
	}
	if !onBucket(t, bucket, db).Status().SweepRefused() || !strings.Contains(n.logged.String(), "sweep refused") {
		t.Error("the refusal is not reported")
	}
	if _, err := n.Sweep(t.Context(), 20); err == nil || !strings.Contains(err.Error(), "seven days") {
		t.Errorf("right after the adoption: %v", err)
	}
	if _, err := n.after(hold).Sweep(t.Context(), 19); err == nil || len(bucket.Keys("uploads/")) != 23 {
		t.Errorf("a wrong count: %v", err)
	}
	n.sweeps(20, Sweep{Files: 3, Deleted: 20})
	if n.Status().SweepRefused() || len(bucket.Keys("uploads/")) != 3 {
		t.Errorf("status %+v, files %v", n.Status(), bucket.Keys("uploads/"))
	}
	if !implausible(1_000_000, maxStrays+1) {
		t.Error("a large bucket has no limit")
	}
}
