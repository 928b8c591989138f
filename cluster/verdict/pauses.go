package verdict

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/internal/ctxwait"
)

const (
	pauseProbe = 100 * time.Millisecond
	// minPause is the shortest delay of a timer that counts as a pause.
	minPause = 250 * time.Millisecond
	// A node has a problem if it was paused for maxPausedPercent of the last pauseWindow.
	pauseWindow      = 30 * time.Second
	maxPausedPercent = 20
)

// pauseMeter measures the time in which this process does not run. The metrics of request durations miss that time,
// because a request's timer starts only when the process reads the request.
type pauseMeter struct {
	total prometheus.Counter

	mu     sync.Mutex
	recent []pause // at most pauseWindow / minPause
}

type pause struct {
	end    time.Time
	length time.Duration
}

func (p *pauseMeter) run(ctx context.Context) {
	for last := time.Now(); ctxwait.Sleep(ctx, pauseProbe); {
		now := time.Now()
		p.observe(now, now.Sub(last)-pauseProbe)
		last = now
	}
}

// observe records that a timer has fired late.
func (p *pauseMeter) observe(now time.Time, late time.Duration) {
	if late < minPause {
		return
	}
	p.total.Add(late.Seconds())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.recent = append(slices.DeleteFunc(p.recent, func(old pause) bool { return now.Sub(old.end) > pauseWindow }), pause{now, late})
}

// percent returns [Report.PausedPercent].
func (p *pauseMeter) percent(now time.Time) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	var sum time.Duration
	for _, r := range p.recent {
		sum += max(min(r.length, pauseWindow-now.Sub(r.end)), 0)
	}
	if percent := int(100 * sum / pauseWindow); percent >= maxPausedPercent {
		return percent
	}
	return 0
}
