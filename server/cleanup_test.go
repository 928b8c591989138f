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

type fakeExpiredStore struct {
	calls     []time.Time
	retention persistence.Retention
	respond   func(call int) (persistence.CleanupCounts, error)
}

func (f *fakeExpiredStore) DeleteExpired(_ context.Context, r persistence.Retention, batch int) (persistence.CleanupCounts, error) {
	if batch != cleanupBatch {
		panic("unexpected batch size")
	}
	f.calls, f.retention = append(f.calls, time.Now()), r
	return f.respond(len(f.calls))
}

func newTestCleaner(t *testing.T, f *fakeExpiredStore) *cleaner {
	t.Helper()
	h, err := newCleaner(f, time.Hour, quiet(), prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// The cleaner pauses shortly while there is more to delete, and for the whole interval otherwise, also
// after errors.
func TestCleanupPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeExpiredStore{respond: func(call int) (persistence.CleanupCounts, error) {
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
		h := newTestCleaner(t, f)
		ctx, cancel := context.WithTimeout(t.Context(), 6*cleanupInterval)
		defer cancel()
		began := time.Now()
		h.run(ctx)
		if first := f.calls[0].Sub(began); first >= cleanupInterval {
			t.Errorf("the first batch was deleted after %v", first)
		}
		want := []time.Duration{cleanupPause, cleanupPause, cleanupInterval, cleanupInterval, cleanupInterval}
		for i, d := range want {
			if got := f.calls[i+1].Sub(f.calls[i]); got != d {
				t.Errorf("pause %d was %v, want %v", i+1, got, d)
			}
		}
		for outcome, n := range map[string]float64{"ok": 3, "busy": 1} {
			if got := testutil.ToFloat64(h.runs.WithLabelValues(outcome)); got != n {
				t.Errorf("%v batches with outcome %s, want %v", got, outcome, n)
			}
		}
		if got := testutil.ToFloat64(h.removed.WithLabelValues("messages")); got != 1007 {
			t.Errorf("%v messages counted, want 1007", got)
		}
	})
}

func TestCleanupRetention(t *testing.T) {
	f := &fakeExpiredStore{respond: func(int) (persistence.CleanupCounts, error) { return persistence.CleanupCounts{}, nil }}
	newTestCleaner(t, f).deleteBatch(t.Context())
	if f.retention.Commits != time.Hour || f.retention.Requests < 24*time.Hour || f.retention.Welcomes == 0 || f.retention.PendingWelcomes == 0 || f.retention.Sessions == 0 {
		t.Errorf("retention = %+v", f.retention)
	}
}

func TestCleanupEndsWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &fakeExpiredStore{respond: func(int) (persistence.CleanupCounts, error) { return persistence.CleanupCounts{More: true}, nil }}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		h := newTestCleaner(t, f)
		go func() { h.run(ctx); close(done) }()
		cancel()
		<-done
	})
}
