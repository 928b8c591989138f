package upkeep

import (
	"context"
	"sync"
	"time"

	"catbird/internal/ctxwait"
)

const (
	watchInterval = 5 * time.Minute
	day           = 24 * time.Hour
)

// Schedule starts the jobs when they are due.
type Schedule struct {
	// Last and Start are [Job.Last] and [Job.Run].
	Last  func(Job) Result
	Start func(context.Context, Job) error
	// Ready returns an error until the node has created its database and serves requests.
	Ready func(context.Context) error
}

// Run returns when ctx is done and no job runs.
func (s Schedule) Run(ctx context.Context) {
	var loops sync.WaitGroup
	loops.Go(func() { s.watch(ctx) })
	loops.Go(func() { s.runDaily(ctx) })
	loops.Wait()
}

// watch continues the interval of an earlier process, because a container that keeps crashing may never complete one.
func (s Schedule) watch(ctx context.Context) {
	for last := s.Last(Watch).Started; ctxwait.Sleep(ctx, min(time.Until(last.Add(watchInterval)), watchInterval)); {
		last = time.Now()
		_ = s.Start(ctx, Watch) // it fails while there is a problem
	}
}

// runDaily makes up for a missed backup or check, but not for the status, which would report a certificate that is
// about to arrive.
func (s Schedule) runDaily(ctx context.Context) {
	last := map[string]time.Time{Backup.Name: s.Last(Backup).Started, Check.Name: s.Last(Check).Started, Status.Name: time.Now()}
	for s.Ready(ctx) != nil {
		if !ctxwait.Sleep(ctx, time.Second) {
			return
		}
	}
	for running := true; running; running = ctxwait.Sleep(ctx, time.Minute) {
		for _, job := range []Job{Backup, Check, Status} {
			if now := time.Now(); !job.dayOf(now).Equal(job.dayOf(last[job.Name])) {
				last[job.Name] = now
				if s.Start(ctx, job) != nil && job.Name != Status.Name {
					delete(last, Status.Name) // report the failure at once
				}
			}
		}
	}
}

// dayOf returns the same value for all times between two runs of a daily job.
func (j Job) dayOf(t time.Time) time.Time {
	return t.Add(-time.Duration(j.Hour) * time.Hour).Truncate(day)
}
