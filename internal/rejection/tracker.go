// Package rejection makes it visible that a dependency, such as PostgreSQL or Redis, responds but
// rejects commands. A ping does not show that.
//
// A [Tracker] counts each rejection in a metric, logs it, and lists the current problems for the
// health check.
package rejection

import (
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

const (
	// Hold is how long a problem stays current after its last rejection. The success of another
	// command does not end it: a full server, for example, still serves reads.
	Hold = 15 * time.Second
	// logInterval is the minimum time between two log lines about one cause.
	logInterval = time.Minute
)

// Cause is a reason for which commands are rejected.
type Cause struct {
	// Name is the value of the metric's label "cause".
	Name string
	// Problem states what is wrong and how to fix it. The health check publishes it, so it must not
	// contain addresses, names or data.
	Problem string
}

// Tracker records the rejections of one dependency. It is a [prometheus.Collector], and is safe for
// concurrent use.
type Tracker struct {
	prometheus.Collector
	counter *prometheus.CounterVec
	log     *slog.Logger

	mu           sync.Mutex
	seen, logged map[Cause]time.Time
}

// NewTracker returns a Tracker whose metric has a series for each of causes from the start.
func NewTracker(metric prometheus.CounterOpts, log *slog.Logger, causes ...Cause) *Tracker {
	counter := prometheus.NewCounterVec(metric, []string{"cause"})
	for _, c := range causes {
		counter.WithLabelValues(c.Name)
	}
	return &Tracker{Collector: counter, counter: counter, log: log, seen: map[Cause]time.Time{}, logged: map[Cause]time.Time{}}
}

// Record records one rejection. err appears only in the log.
func (t *Tracker) Record(c Cause, err error) {
	t.counter.WithLabelValues(c.Name).Inc()
	now := time.Now()
	t.mu.Lock()
	t.seen[c] = now
	due := now.Sub(t.logged[c]) >= logInterval
	if due {
		t.logged[c] = now
	}
	t.mu.Unlock()
	if due {
		t.log.Warn("commands are rejected", "cause", c.Name, "problem", c.Problem, "error", err)
	}
}

// Problems returns the problems that were recorded within [Hold], sorted.
func (t *Tracker) Problems() (problems []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for c, at := range t.seen {
		if time.Since(at) < Hold {
			problems = append(problems, c.Problem)
		}
	}
	slices.Sort(problems)
	return problems
}
