package server

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"

	"catbird/persistence"
)

type fakeCleanupStore struct {
	calls     []time.Time
	retention persistence.Retention
	respond   func(call int) (persistence.CleanupCounts, error)
}

func (f *fakeCleanupStore) DeleteExpired(_ context.Context, r persistence.Retention, batch int) (persistence.CleanupCounts, error) {
	if batch != cleanupBatch {
		panic("unexpected batch size")
	}
	f.calls, f.retention = append(f.calls, time.Now()), r
	return f.respond(len(f.calls))
}

func newTestCleaner(t *testing.T, f *fakeCleanupStore) *cleaner {
	t.Helper()
	c, err := newCleaner(f, time.Hour, discardLogger(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The cleaner pauses briefly while there is more to delete. Otherwise, and after errors, it waits
// for the full interval.
func TestCleanupPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeCleanupStore{respond: func(call int) (persistence.CleanupCounts, error) {
			switch call {
			case 1, 2:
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
		ctx, cancel := context.WithTimeout(t.Context(), 6*cleanupInterval)
		defer cancel()
		start := time.Now()
		c.run(ctx)
		if first := f.calls[0].Sub(start); first >= cleanupInterval {
			t.Errorf("the first batch was deleted after %v, want less than %v", first, cleanupInterval)
		}
		want := []time.Duration{cleanupPause, cleanupPause, cleanupInterval, cleanupInterval, cleanupInterval}
		for i, d := range want {
			if got := f.calls[i+1].Sub(f.calls[i]); got != d {
				t.Errorf("pause %d was %v, want %v", i+1, got, d)
			}
		}
		for outcome, n := range map[string]float64{"ok": 3, "busy": 1} {
			if got := testutil.ToFloat64(c.runs.WithLabelValues(outcome)); got != n {
				t.Errorf("%v batches with outcome %s, want %v", got, outcome, n)
			}
		}
		if got := testutil.ToFloat64(c.removed.WithLabelValues("messages")); got != 1007 {
			t.Errorf("%v messages counted, want 1007", got)
		}
	})
}

func TestCleanupRetention(t *testing.T) {
	f := &fakeCleanupStore{respond: func(int) (persistence.CleanupCounts, error) { return persistence.CleanupCounts{}, nil }}
	newTestCleaner(t, f).deleteBatch(t.Context())
	if f.retention.Commits != time.Hour || f.retention.Requests < 24*time.Hour || f.retention.Welcomes == 0 || f.retention.PendingWelcomes == 0 || f.retention.Sessions == 0 {
		t.Errorf("retention = %+v", f.retention)
	}
}

func TestCleanupStopsWhenCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeCleanupStore{respond: func(int) (persistence.CleanupCounts, error) { return persistence.CleanupCounts{More: true}, nil }}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		c := newTestCleaner(t, f)
		go func() { c.run(ctx); close(done) }()
		cancel()
		<-done
	})
}
