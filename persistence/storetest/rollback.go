package storetest

import (
	"testing"
	"time"
)

func rollbackEndsForOneNodeOrAll(_ *testing.T, f *fixture) {
	expect := func(node string, at time.Time, ended bool) {
		got, err := f.Store.Rollback(f.ctx, node)
		f.ok(err, "read the rollback")
		equal(f, got.At.UTC(), at, "the time of the rollback for "+node)
		equal(f, got.Ended, ended, "the rollback has ended for "+node)
		v, err := f.Store.Versions(f.ctx)
		f.ok(err, "read the versions")
		equal(f, v.Rollback.UTC(), at, "the time of the rollback in the versions")
	}
	first := time.Date(2026, 3, 1, 12, 0, 0, 123456000, time.UTC)
	second := first.Add(-time.Microsecond) // as if it came from a clock that is behind
	expect("a", time.Time{}, false)

	f.ok(f.Store.StartRollback(f.ctx, first), "start")
	f.ok(f.Store.EndRollbackFor(f.ctx, "a", first), "end for a")
	f.ok(f.Store.StartRollback(f.ctx, first), "repeat the start")
	expect("a", first, true)
	expect("b", first, false)

	f.ok(f.Store.StartRollback(f.ctx, second), "start another")
	f.ok(f.Store.EndRollbackFor(f.ctx, "b", first), "end the first for b")
	expect("a", second, false)
	expect("b", second, false)
	f.ok(f.Store.EndRollbackFor(f.ctx, "a", second), "end the second for a")
	expect("a", second, true)

	f.ok(f.Store.EndRollback(f.ctx), "end")
	f.ok(f.Store.EndRollbackFor(f.ctx, "b", second), "end for b, too late")
	expect("a", time.Time{}, false)
	expect("b", time.Time{}, false)
}
