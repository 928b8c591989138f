package rejection

import (
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestTracker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		full, denied := Cause{"full", "it is full"}, Cause{"denied", "access is denied"}
		tracker := NewTracker(prometheus.CounterOpts{Name: "x_total"}, slog.New(slog.NewTextHandler(&log, nil)), full, denied)
		expect := func(lines int, problems ...string) {
			t.Helper()
			if got := tracker.Problems(); !slices.Equal(got, problems) || strings.Count(log.String(), "\n") != lines {
				t.Errorf("problems %q, want %q and %d lines in the log:\n%s", got, problems, lines, &log)
			}
		}
		expect(0)
		for range 100 {
			tracker.Record(full, errors.New("OOM"))
		}
		<-time.After(Hold - time.Second)
		tracker.Record(denied, errors.New("NOPERM"))
		expect(2, denied.Problem, full.Problem)
		<-time.After(time.Second)
		expect(2, denied.Problem)
		<-time.After(logInterval)
		expect(2)
		tracker.Record(full, errors.New("OOM"))
		expect(3, full.Problem)
		if n := testutil.ToFloat64(tracker.counter.WithLabelValues("full")); n != 101 {
			t.Errorf("counted %v rejections, want 101", n)
		}
	})
}
