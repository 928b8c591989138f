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
	// A timer measures a pause only from the moment at which it is due. It runs for pauseProbe if one was late by that
	// much in the last pauseWindow, and otherwise for calmProbe, because each timer wakes an idle process.
	pauseProbe = 100 * time.Millisecond
	calmProbe  = 500 * time.Millisecond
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

	mu       sync.Mutex
	lastLate time.Time
	recent   []pause // at most pauseWindow / minPause
}

type pause struct {
	end    time.Time
	length time.Duration
}

func (p *pauseMeter) run(ctx context.Context) {
	for last, probe := time.Now(), calmProbe; ctxwait.Sleep(ctx, probe); {
		now := time.Now()
		probe, last = ctxwait.UntilTick(p.observe(now, now.Sub(last)-probe)), now
	}
}

// observe records that a timer has fired late, and returns the duration of the next one.
func (p *pauseMeter) observe(now time.Time, late time.Duration) (probe time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if late >= pauseProbe {
		p.lastLate = now
	}
	if late >= minPause {
		p.total.Add(late.Seconds())
		p.recent = append(slices.DeleteFunc(p.recent, func(old pause) bool { return now.Sub(old.end) > pauseWindow }), pause{now, late})
	}
	if now.Sub(p.lastLate) > pauseWindow {
		return calmProbe
	}
	return pauseProbe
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
