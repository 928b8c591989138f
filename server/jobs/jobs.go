// Package jobs runs the periodic work of a node.
//
// A [Runner] gives each [Job] its own goroutine, so a slow job delays no other, and a job never overlaps with itself.
// Jobs with the same interval start together, so that an idle process wakes up once for all of them.
//
// The Runner counts every run, and keeps the latest result for the admin API. It logs a failure as a warning, and
// repeats that once a minute while the job keeps failing. An unreachable database is logged only at the level debug,
// because the health check reports it.
//
// A run that fails because the node stops is neither counted nor logged.
package jobs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/internal/ctxwait"
	"catbird/persistence"
	"catbird/router/admin"
)

const (
	defaultTimeout = 30 * time.Second
	// wakePause is the shortest time from the end of a run to a run that a Signal starts.
	wakePause    = 200 * time.Millisecond
	warnInterval = time.Minute
	// A node asks for the turn of a job that runs on one node after a random pause of up to 1/turnPolls of the job's
	// interval, and at least every maxTurnPoll.
	turnPolls   = 4
	maxTurnPoll = time.Hour
)

// Job is periodic work. Name, Every, and either Run or Step are required.
type Job struct {
	// Name is a value of the metrics' label, so it has only lowercase letters and underscores.
	Name string
	// Off leaves the job out, because the node has no use for it.
	Off bool
	// Every is the time between the starts of two runs, also after a failure.
	Every time.Duration
	// Delay postpones the first run, which otherwise starts at once.
	Delay time.Duration
	// Timeout limits a run. 0 selects 30 seconds.
	Timeout time.Duration
	// OnePerCluster runs the job on only one node, at most once in each interval, which restarts do not shorten. The
	// node can change from run to run, and a run can start a quarter of the interval late. A run that takes longer
	// than the interval can overlap with that of another node. It needs Run.
	OnePerCluster bool
	// If reports whether there is work to do. Otherwise the run is skipped. It may be nil, and must not block.
	If func() bool
	// Wake starts a run early. It may be nil.
	Wake *Signal
	// Run does the work.
	Run func(context.Context) error
	// Step replaces Run in a job that chooses the pause before its next run, even if it fails.
	Step func(context.Context) (pause time.Duration, err error)
}

// Signal wakes one job. Its zero value is ready, and does nothing unless a job of a Runner has it.
type Signal struct{ fired chan struct{} }

// Fire makes the job run soon. If the job is running, it runs again. Fire does not block.
func (s *Signal) Fire() {
	select {
	case s.fired <- struct{}{}:
	default:
	}
}

// Config configures a Runner. All fields are required.
type Config struct {
	Jobs       []Job
	Turns      persistence.Jobs
	Logger     *slog.Logger
	Registerer prometheus.Registerer
}

// Runner runs jobs. Its methods are safe for concurrent use.
type Runner struct {
	turns persistence.Jobs
	log   *slog.Logger
	jobs  []*job
}

// job is a Job with its results.
type job struct {
	Job
	succeeded, failed, seconds prometheus.Counter

	running  atomic.Bool
	last     atomic.Pointer[admin.JobRun] // nil before the first run has ended
	warnedAt time.Time                    // zero unless the log shows that the job is failing
}

// New returns a Runner that does nothing until Run is called. Do not fire a Signal while New runs.
func New(cfg Config) (*Runner, error) {
	runs := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "background_job_runs_total", Help: "Runs of this node's background jobs, which catbirdctl jobs lists.",
	}, []string{"name", "outcome"})
	seconds := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "background_job_seconds_total", Help: "Time that those runs have taken.",
	}, []string{"name"})
	if err := errors.Join(cfg.Registerer.Register(runs), cfg.Registerer.Register(seconds)); err != nil {
		return nil, fmt.Errorf("registering the metrics of background jobs: %w", err)
	}
	r := &Runner{turns: cfg.Turns, log: cfg.Logger}
	for _, j := range cfg.Jobs {
		if j.Off {
			continue
		}
		j.Timeout, j.Wake = cmp.Or(j.Timeout, defaultTimeout), cmp.Or(j.Wake, &Signal{})
		j.Wake.fired = make(chan struct{}, 1)
		r.jobs = append(r.jobs, &job{
			Job: j, succeeded: runs.WithLabelValues(j.Name, "ok"), failed: runs.WithLabelValues(j.Name, "error"), seconds: seconds.WithLabelValues(j.Name),
		})
	}
	return r, nil
}

// Run runs the jobs, and returns when ctx is done and all of them have ended. Call it once.
func (r *Runner) Run(ctx context.Context) {
	var loops sync.WaitGroup
	began := time.Now()
	for _, j := range r.jobs {
		loops.Go(func() { r.loop(ctx, j, began) })
	}
	loops.Wait()
}

// List returns the jobs in the order of [Config.Jobs].
func (r *Runner) List() []admin.Job {
	list := make([]admin.Job, len(r.jobs))
	for i, j := range r.jobs {
		list[i] = admin.Job{Name: j.Name, EverySeconds: j.Every.Seconds(), OnePerCluster: j.OnePerCluster, Running: j.running.Load(), LastRun: j.last.Load()}
	}
	return list
}

func (r *Runner) loop(ctx context.Context, j *job, began time.Time) {
	first := j.Delay
	if j.OnePerCluster {
		first += j.pause(began)
	}
	timer := time.NewTimer(first)
	defer timer.Stop()
	for ended := (time.Time{}); ; ended = time.Now() {
		select {
		case <-ctx.Done():
		case <-timer.C:
		case <-j.Wake.fired:
			ctxwait.Sleep(ctx, time.Until(ended.Add(wakePause)))
		}
		if ctx.Err() != nil {
			return
		}
		pause, ran := r.attempt(ctx, j)
		if !ran || j.Step == nil {
			pause = j.pause(began)
		}
		timer.Reset(pause)
	}
}

// pause returns the time until the next attempt, for a Runner that has started at began.
func (j *job) pause(began time.Time) time.Duration {
	if j.OnePerCluster {
		return rand.N(min(j.Every/turnPolls, maxTurnPoll))
	}
	return j.Every - time.Since(began)%j.Every
}

// attempt runs a job unless it has no work or another node has its turn. pause is the result of Step.
func (r *Runner) attempt(ctx context.Context, j *job) (pause time.Duration, ran bool) {
	if j.If != nil && !j.If() {
		return 0, false
	}
	limited, cancel := context.WithTimeout(ctx, j.Timeout)
	defer cancel()
	if j.OnePerCluster {
		taken, err := r.turns.TakeTurn(limited, j.Name, j.Every)
		if err != nil && ctx.Err() == nil {
			r.logResult(j, err)
		}
		if !taken {
			return 0, false
		}
	}
	j.running.Store(true)
	defer j.running.Store(false)
	started := time.Now()
	var err error
	if j.Step != nil {
		pause, err = j.Step(limited)
	} else {
		err = j.Run(limited)
	}
	if err == nil || ctx.Err() == nil {
		j.record(started, err)
		r.logResult(j, err)
	}
	return pause, true
}

func (j *job) record(started time.Time, err error) {
	run := admin.JobRun{StartedAt: started.UTC(), Seconds: time.Since(started).Seconds()}
	j.seconds.Add(run.Seconds)
	if err == nil {
		j.succeeded.Inc()
	} else {
		j.failed.Inc()
		run.Error = err.Error()
	}
	j.last.Store(&run)
}

func (r *Runner) logResult(j *job, err error) {
	switch {
	case err == nil && j.warnedAt.IsZero():
	case err == nil:
		j.warnedAt = time.Time{}
		r.log.Info("background job works again", "name", j.Name)
	case errors.Is(err, persistence.ErrUnavailable), time.Since(j.warnedAt) < warnInterval:
		r.log.Debug("background job failed", "name", j.Name, "error", err)
	default:
		j.warnedAt = time.Now()
		r.log.Warn("background job failed", "name", j.Name, "error", err)
	}
}
