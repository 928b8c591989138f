package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"catbird/internal/ctxwait"
	"catbird/persistence"
)

type fakeCleanupStore struct {
	calls     []time.Time
	batch     int
	retention persistence.Retention
	respond   func(call int) (persistence.CleanupCounts, error)
}

func (f *fakeCleanupStore) DeleteExpired(_ context.Context, r persistence.Retention, batch int) (persistence.CleanupCounts, error) {
	f.batch = batch
	f.calls, f.retention = append(f.calls, time.Now()), r
	return f.respond(len(f.calls))
}

func newTestCleaner(t *testing.T, f *fakeCleanupStore) *cleaner {
	t.Helper()
	c, err := newCleaner(f, 200*24*time.Hour, time.Hour, discardLogger(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The cleaner pauses briefly while there is more to delete. Otherwise, and after errors, it waits
// for the full interval.
func TestCleanupPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const took = 10 * time.Millisecond
		f := &fakeCleanupStore{respond: func(call int) (persistence.CleanupCounts, error) {
			switch call {
			case 1, 2:
				ctxwait.Sleep(t.Context(), took)
				return persistence.CleanupCounts{Messages: 500, More: true}, nil
			case 3:
				return persistence.CleanupCounts{Messages: 7}, nil
			case 4:
				return persistence.CleanupCounts{Busy: true, More: true}, nil
			case 5:
				return persistence.CleanupCounts{}, persistence.ErrUnavailable
			default:
				return persistence.CleanupCounts{}, errors.New("boom")
			}
		}}
		c := newTestCleaner(t, f)
		for i, want := range []time.Duration{took, took, cleanupInterval, cleanupInterval, cleanupInterval, cleanupInterval} {
			// The runbook searches the log for this text.
			if pause, err := c.step(t.Context()); pause != want || (i >= 4) != strings.HasPrefix(fmt.Sprint(err), "cleanup failed") {
				t.Errorf("batch %d: got the pause %v and the error %v, want %v", i+1, pause, err, want)
			}
		}
		for outcome, n := range map[string]float64{"ok": 3, "busy": 1, "error": 2} {
			if got := testutil.ToFloat64(c.runs.WithLabelValues(outcome)); got != n {
				t.Errorf("%v batches with outcome %s, want %v", got, outcome, n)
			}
		}
		if got := testutil.ToFloat64(c.removed.WithLabelValues("messages")); got != 1007 {
			t.Errorf("%v messages counted, want 1007", got)
		}
	})
}

// With a backlog, the cleaner works without pauses, in batches that take a bounded time.
func TestCleanupAdaptsToTheBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const rows, perRow = 1_000_000, 50 * time.Microsecond
		f := &fakeCleanupStore{}
		c := newTestCleaner(t, f)
		left, largest, backlog := rows, 0, 0.0
		f.respond = func(int) (persistence.CleanupCounts, error) {
			n := min(f.batch, left)
			ctxwait.Sleep(t.Context(), time.Duration(n)*perRow)
			largest, backlog = max(largest, n), testutil.ToFloat64(c.backlog)
			if left -= n; left == 0 {
				return persistence.CleanupCounts{Messages: int64(n)}, nil
			}
			return persistence.CleanupCounts{Messages: int64(n), More: true, Backlog: time.Hour}, nil
		}
		for left > 0 {
			pause, err := c.step(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			if left > 0 {
				ctxwait.Sleep(t.Context(), pause)
			}
		}
		if took := time.Since(f.calls[0]); took != rows*perRow {
			t.Errorf("the cleanup took %v, want %v", took, rows*perRow)
		}
		if d := time.Duration(largest) * perRow; d < cleanupSlice/2 || d > cleanupSlice {
			t.Errorf("the largest batch took %v, want a little less than %v", d, cleanupSlice)
		}
		if after := testutil.ToFloat64(c.backlog); backlog != 3600 || after != 0 {
			t.Errorf("the backlog was %v s and then %v s, want 3600 and 0", backlog, after)
		}
	})
}

func TestCleanupRetention(t *testing.T) {
	f := &fakeCleanupStore{respond: func(int) (persistence.CleanupCounts, error) { return persistence.CleanupCounts{}, nil }}
	if _, err := newTestCleaner(t, f).step(t.Context()); err != nil {
		t.Fatal(err)
	}
	if f.retention.Commits != time.Hour || f.retention.Requests < 24*time.Hour || f.retention.Welcomes == 0 || f.retention.PendingWelcomes != 200*24*time.Hour || f.retention.Sessions == 0 {
		t.Errorf("retention = %+v", f.retention)
	}
}
