package workload

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// pacer decides when operations start. In an open loop operation n is due at
// start + n/rate, regardless of the operations before it; in a closed loop it starts as soon
// as a client is free.
type pacer struct {
	start, end time.Time
	gap        float64 // nanoseconds between operations; 0: a closed loop
	stop       <-chan struct{}
	next       atomic.Int64
}

func newPacer(start time.Time, d time.Duration, rate float64, stop <-chan struct{}) *pacer {
	p := &pacer{start: start, end: start.Add(d), stop: stop}
	if rate > 0 {
		p.gap = float64(time.Second) / rate
	}
	return p
}

// take waits until the next operation is due and returns its number and due time; ok is
// false when the load has ended. There is no queue: if all clients are busy, take is called
// late, and due shows by how much.
func (p *pacer) take(ctx context.Context) (n int64, due time.Time, ok bool) {
	if p.stopped(ctx) || !time.Now().Before(p.end) {
		return 0, due, false
	}
	n = p.next.Add(1) - 1
	if p.gap == 0 {
		return n, time.Now(), true
	}
	due = p.due(n)
	if !due.Before(p.end) {
		return n, due, false
	}
	wait := time.Until(due)
	if wait <= 0 {
		return n, due, true
	}
	t := time.NewTimer(wait)
	defer t.Stop()
	select {
	case <-t.C:
		return n, due, true
	case <-p.stop:
	case <-ctx.Done():
	}
	return n, due, false
}

func (p *pacer) due(n int64) time.Time { return p.start.Add(time.Duration(float64(n) * p.gap)) }

func (p *pacer) stopped(ctx context.Context) bool {
	select {
	case <-p.stop:
		return true
	case <-ctx.Done():
		return true
	default:
		return false
	}
}

// skipped returns how many operations were due by now but never started, given how many did start.
func (p *pacer) skipped(now time.Time, started int64) int64 {
	if p.gap == 0 {
		return 0
	}
	if now.After(p.end) {
		now = p.end
	}
	due := int64(0)
	if now.After(p.start) {
		due = int64(float64(now.Sub(p.start))/p.gap) + 1
		if !p.due(due - 1).Before(p.end) { // the last one would be due at the end
			due--
		}
	}
	return max(due-started, 0)
}

// clientKey is the key of a client's number in a context.
type clientKey struct{}

// ClientNumber returns the zero-based number of the simulated client that makes the request with
// context ctx.
func ClientNumber(ctx context.Context) int {
	n, _ := ctx.Value(clientKey{}).(int)
	return n
}

// run executes operations on one goroutine per client until the load ends, and returns how many it
// started.
func (p *pacer) run(ctx context.Context, clients int, do func(ctx context.Context, n int64, due time.Time)) (started int64) {
	var count atomic.Int64
	var wg sync.WaitGroup
	for i := range clients {
		wg.Go(func() {
			ctx := context.WithValue(ctx, clientKey{}, i)
			for {
				n, due, ok := p.take(ctx)
				if !ok {
					return
				}
				count.Add(1)
				do(ctx, n, due)
			}
		})
	}
	wg.Wait()
	return count.Load()
}
