package jobs_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"go.uber.org/goleak"

	"catbird/internal/ctxwait"
	"catbird/persistence"
	"catbird/server/jobs"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// cluster has the turns of its nodes, and records when their jobs start.
type cluster struct {
	persistence.Jobs
	t     *testing.T
	began time.Time

	mu      sync.Mutex
	turn    time.Time
	refusal error
	starts  []time.Duration
}

func inCluster(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, &cluster{t: t, began: time.Now()}) })
}

func (c *cluster) TakeTurn(_ context.Context, _ string, interval time.Duration) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.refusal != nil || time.Since(c.turn) < interval {
		return false, c.refusal
	}
	c.turn = time.Now()
	return true, nil
}

// work returns a Run that takes d.
func (c *cluster) work(d time.Duration) func(context.Context) error {
	return func(ctx context.Context) error {
		c.mu.Lock()
		c.starts = append(c.starts, time.Since(c.began))
		c.mu.Unlock()
		ctxwait.Sleep(ctx, d)
		return ctx.Err()
	}
}

// until lets the time pass until d after the start of the test.
func (c *cluster) until(d time.Duration) {
	ctxwait.Sleep(c.t.Context(), d-time.Since(c.began))
	synctest.Wait()
}

func (c *cluster) expectStarts(milliseconds ...time.Duration) {
	c.t.Helper()
	for i := range milliseconds {
		milliseconds[i] *= time.Millisecond
	}
	if !slices.Equal(c.starts, milliseconds) {
		c.t.Errorf("runs have started at %v, want %v", c.starts, milliseconds)
	}
}

type lockedLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lockedLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lockedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

type node struct {
	*jobs.Runner
	log      lockedLog
	registry *prometheus.Registry
	stop     func()
}

func (c *cluster) start(all ...jobs.Job) *node {
	n := &node{registry: prometheus.NewRegistry()}
	var err error
	if n.Runner, err = jobs.New(jobs.Config{Jobs: all, Turns: c, Logger: slog.New(slog.NewTextHandler(&n.log, nil)), Registerer: n.registry}); err != nil {
		c.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	c.t.Cleanup(n.stop)
	return n
}

func TestRunsKeepTheirIntervalAndNeverOverlap(t *testing.T) {
	for took, want := range map[time.Duration][]time.Duration{2 * time.Second: {0, 5000, 10_000}, 7 * time.Second: {0, 10_000}} {
		inCluster(t, func(_ *testing.T, c *cluster) {
			stuck := func(ctx context.Context) error { <-ctx.Done(); return nil }
			c.start(
				jobs.Job{Name: "stuck", Every: time.Second, Run: stuck},
				jobs.Job{Name: "work", Every: 5 * time.Second, Run: c.work(took)},
				jobs.Job{Name: "off", Off: true, Every: time.Second, Run: c.work(0)},
			)
			c.until(14 * time.Second)
			c.expectStarts(want...)
		})
	}
}

func TestStepChoosesItsPauseUnlessItIsSkipped(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *cluster) {
		step := func(ctx context.Context) (time.Duration, error) {
			return time.Second, errors.Join(c.work(time.Second)(ctx), errors.New("broken"))
		}
		c.start(jobs.Job{Name: "step", Every: 10 * time.Second, Delay: 3 * time.Second, Step: step, If: func() bool { return time.Since(c.began) != 7*time.Second }})
		c.until(11 * time.Second)
		c.expectStarts(3000, 5000, 10_000)
	})
}

func TestSignalsAreCombinedAndNeverLost(t *testing.T) {
	inCluster(t, func(_ *testing.T, c *cluster) {
		var wake jobs.Signal
		wake.Fire() // no job has it yet
		c.start(jobs.Job{Name: "woken", Every: time.Hour, Delay: time.Hour, Wake: &wake, Run: c.work(time.Second)})
		c.until(time.Second)
		wake.Fire()
		c.until(1500 * time.Millisecond)
		for range 10 {
			wake.Fire()
		}
		c.until(time.Hour)
		c.expectStarts(1000, 2200, 3_600_000)
	})
}

func TestOneNodeRunsAJobInEachInterval(t *testing.T) {
	for _, size := range []int{1, 5} {
		inCluster(t, func(t *testing.T, c *cluster) {
			c.start(jobs.Job{Name: "shared", OnePerCluster: true, Every: time.Minute, If: func() bool { return false }}) // must take no turn
			for range size {
				c.start(jobs.Job{Name: "shared", OnePerCluster: true, Every: time.Minute, Run: c.work(0)})
			}
			c.until(time.Hour)
			if len(c.starts) < 48 {
				t.Fatalf("%d runs in an hour", len(c.starts))
			}
			for i, start := range c.starts[1:] {
				if gap := start - c.starts[i]; gap < time.Minute || gap > 75*time.Second {
					t.Errorf("%d nodes: %v between two runs", size, gap)
				}
			}
		})
	}
}

func TestNoJobRunsWithoutItsTurn(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		c.refusal = errors.New("permission denied")
		n := c.start(jobs.Job{Name: "shared", OnePerCluster: true, Every: time.Minute, Run: c.work(0)})
		c.until(time.Minute)
		c.expectStarts()
		if last := n.List()[0].LastRun; last != nil || !strings.Contains(n.log.String(), "permission denied") {
			t.Errorf("the last run is %+v, and the log has %q", last, &n.log)
		}
	})
}

func TestFailuresAreCountedListedAndLogged(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		var failure atomic.Pointer[error]
		failure.Store(new(fmt.Errorf("read: %w", persistence.ErrUnavailable)))
		n := c.start(jobs.Job{Name: "work", Every: 10 * time.Second, Run: func(context.Context) error { return *failure.Load() }})
		expect := func(at time.Duration, lastError string, warnings, recoveries int) {
			t.Helper()
			c.until(at)
			last, log := n.List()[0].LastRun, n.log.String()
			if last.Error != lastError || time.Since(last.StartedAt) != 0 || strings.Count(log, "WARN") != warnings || strings.Count(log, "works again") != recoveries {
				t.Errorf("after %v, the last run is %+v, and the log has:\n%s", at, last, log)
			}
		}
		expect(20*time.Second, (*failure.Load()).Error(), 0, 0)
		failure.Store(new(errors.New("disk full")))
		expect(80*time.Second, "disk full", 1, 0)
		expect(90*time.Second, "disk full", 2, 0)
		failure.Store(new(error))
		expect(110*time.Second, "", 2, 1)
		err := testutil.GatherAndCompare(n.registry, strings.NewReader(`
# HELP background_job_runs_total Runs of this node's background jobs, which catbirdctl jobs lists.
# TYPE background_job_runs_total counter
background_job_runs_total{name="work",outcome="error"} 10
background_job_runs_total{name="work",outcome="ok"} 2
`), "background_job_runs_total")
		if err != nil {
			t.Error(err)
		}
	})
}

func TestTimeoutIsAFailureAndShutdownIsNot(t *testing.T) {
	inCluster(t, func(t *testing.T, c *cluster) {
		n := c.start(jobs.Job{Name: "timed_out", Every: time.Hour, Run: c.work(time.Hour)}, jobs.Job{Name: "stopped", Every: time.Hour, Timeout: time.Hour, Run: c.work(time.Hour)})
		c.until(time.Minute)
		if list := n.List(); list[0].Running || list[0].LastRun.Seconds != 30 || list[0].LastRun.Error == "" || !list[1].Running {
			t.Errorf("got %+v, with the run %+v", list, list[0].LastRun)
		}
		n.stop()
		if stopped := n.List()[1]; stopped.Running || stopped.LastRun != nil || strings.Contains(n.log.String(), "stopped") {
			t.Errorf("got %+v, and the log %q", stopped, &n.log)
		}
	})
}
