package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"catbird/internal/ctxwait"
)

const (
	// burstCohorts have 2,000 conversations, whose messages cause about 14,000 pushes.
	burstCohorts = 8
	// notifiedWithin is the time from a message until a node has queued its pushes.
	notifiedWithin = 7 * time.Second
	maxDrain       = time.Minute
)

// webPush measures how fast one node sends a burst of pushes to a service that is pushDistance away.
func (s *suite) webPush(ctx context.Context) (results []result, err error) {
	e := &everyday{dir: s.dir, layout: layout{nodes: 1}}
	defer func() { err = errors.Join(err, e.close()) }()
	if err := e.start(ctx); err != nil {
		return nil, err
	}
	if err := e.grow(ctx, burstCohorts*cohortRate); err != nil {
		return nil, err
	}
	ctxwait.Sleep(ctx, shortened(warmUp)) // wait until no account's notifications are throttled
	queued, err := e.queueBurst(ctx)
	if err != nil {
		return nil, err
	}
	start, before := time.Now(), e.pushes.accepted.Load()
	sent := func() float64 { return float64(e.pushes.accepted.Load() - before) }
	for sent() < queued && time.Since(start) < maxDrain && ctxwait.Sleep(ctx, 5*time.Millisecond) {
	}
	rate := sent() / time.Since(start).Seconds()
	dropped, err := e.sumMetric(`web_push_requests_total{outcome="dropped"}`)
	r := result{
		Name: fmt.Sprintf("pushes to a service %v away", pushDistance), Catbird: fmt.Sprintf("%.0f/s", rate),
		Valid: queued > 0 && sent() >= queued && dropped == 0, Notes: fmt.Sprintf("%.0f queued, %.0f dropped", queued, dropped),
	}
	return []result{r.require(atLeast(2500), rate)}, err
}

// queueBurst sends a message to each conversation, and stalls the push service until the node has queued their pushes. It
// returns how many those are.
func (e *everyday) queueBurst(ctx context.Context) (float64, error) {
	e.pushes.stalled.Lock()
	defer e.pushes.stalled.Unlock()
	for _, cohort := range e.engines {
		if err := cohort.ChatInEach(ctx); err != nil {
			return 0, err
		}
	}
	ctxwait.Sleep(ctx, notifiedWithin)
	return e.sumMetric("web_push_queued")
}
