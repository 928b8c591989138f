package storetest

import (
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func (f *fixture) share(node string) persistence.Share {
	f.t.Helper()
	s, err := f.Store.Share(f.ctx, node)
	f.ok(err, "read the share")
	v, err := f.Store.Versions(f.ctx)
	f.ok(err, "read the versions")
	equal(f, v.Rollback.Equal(s.Rollback) && v.ShareSetAt.Equal(s.SetAt), true, "the versions have the times of the share")
	return s
}

func (f *fixture) swapShare(old persistence.Share, change func(*persistence.Share)) bool {
	f.t.Helper()
	next := old
	change(&next)
	swapped, err := f.Store.SwapShare(f.ctx, old, next)
	f.ok(err, "swap the share")
	return swapped
}

func endRollback(s *persistence.Share) { s.Rollback = time.Time{} }

func rollbackEndsForOneNodeOrAll(_ *testing.T, f *fixture) {
	expect := func(node string, at time.Time, ended bool) {
		got := f.share(node)
		equal(f, got.Rollback.UTC(), at, "the time of the rollback for "+node)
		equal(f, got.Ended, ended, "the rollback has ended for "+node)
	}
	first := time.Date(2026, 3, 1, 12, 0, 0, 123456000, time.UTC)
	second := first.Add(-time.Microsecond) // as if it came from a clock that is behind
	expect("a", time.Time{}, false)

	f.ok(f.Store.StartRollback(f.ctx, first), "start")
	f.ok(f.Store.EndRollbackFor(f.ctx, "a", first), "end for a")
	f.ok(f.Store.StartRollback(f.ctx, first), "repeat the start")
	expect("a", first, true)
	expect("b", first, false)

	outdated := f.share("a")
	f.ok(f.Store.StartRollback(f.ctx, second), "start another")
	f.swapShare(outdated, endRollback) // ends only the first
	f.ok(f.Store.EndRollbackFor(f.ctx, "b", first), "end the first for b")
	expect("a", second, false)
	expect("b", second, false)
	f.ok(f.Store.EndRollbackFor(f.ctx, "a", second), "end the second for a")
	expect("a", second, true)

	f.swapShare(f.share("a"), endRollback)
	f.ok(f.Store.EndRollbackFor(f.ctx, "b", second), "end for b, too late")
	expect("a", time.Time{}, false)
	expect("b", time.Time{}, false)
}

func shareIsSwappedOnce(_ *testing.T, f *fixture) {
	empty := f.share("a")
	equal(f, empty, persistence.Share{Now: empty.Now}, "the share of a new database")
	equal(f, time.Since(empty.Now).Abs() < time.Hour, true, "the share has the current time")
	rollBack := func(s *persistence.Share) { s.Rollback, s.Plan = s.Now, "failed" }

	equal(f, f.swapShare(empty, func(s *persistence.Share) { s.Percent, s.SetAt, s.Plan = 10, s.Now, "started" }), true, "the first swap")
	equal(f, f.swapShare(empty, rollBack), false, "a swap of the same share")
	started := f.share("a")
	equal(f, started, persistence.Share{Percent: 10, SetAt: empty.Now, Plan: "started", Version: started.Version, Now: started.Now}, "the share")

	equal(f, f.swapShare(started, rollBack), true, "the rollback")
	failed := f.share("a")
	equal(f, failed.Rollback, started.Now, "the time of the rollback")
	equal(f, f.swapShare(failed, func(s *persistence.Share) { s.Percent = 50 }), true, "a swap during the rollback")
	equal(f, f.swapShare(failed, endRollback), false, "an outdated end")
	equal(f, f.share("a").Rollback, started.Now, "the time of the rollback after these")
}

func duplicateEpochsAreFound(_ *testing.T, f *fixture) {
	alice, start := f.did("alice"), now().Add(-time.Hour)
	// The raw commit comes first, and is from before the start.
	duplicate := func(at time.Time) string {
		convo := f.convoAt(start.Add(-time.Hour), alice)
		f.executeDirectAt(envAt(at), convo, alice, conversation.Commit{Commit: []byte("c")})
		f.ok(f.Raw.InsertMessage(f.ctx, RawMessage{
			ID: newID(), Convo: convo, Sender: alice, Kind: conversation.KindCommit, Epoch: 1, Seq: new(int64(2)), Ciphertext: []byte("raw"), At: start.Add(-time.Minute),
		}), "insert a row")
		return convo
	}
	old, recent := duplicate(start.Add(-time.Minute)), duplicate(now())
	f.newAlternatingLog(alice)

	q := persistence.DuplicatesQuery{NewSince: start, ActiveSince: start, Limit: 1}
	var others []persistence.DuplicateEpoch
	for pages := 1; ; pages++ {
		found, next, err := f.Store.DuplicateEpochs(f.ctx, q)
		f.ok(err, "find duplicate epochs")
		equal(f, len(found) > 0 && found[0] == persistence.DuplicateEpoch{Convo: recent, Epoch: 1, New: true}, true, "each page starts with the new duplicate")
		others = append(others, found[1:]...)
		if q.After = next; next == "" || pages > 4 {
			equal(f, pages, 4, "pages")
			break
		}
	}
	equal(f, slices.Equal(others, []persistence.DuplicateEpoch{{Convo: old, Epoch: 1}}), true, "one page has the old duplicate")
}
