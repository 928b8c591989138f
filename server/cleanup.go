package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/conversation"
	"catbird/persistence"
)

// How long rows are kept after they are no longer needed. COMMIT_RETENTION sets it for commits.
const (
	keepRequests = 25 * time.Hour // clients may repeat a request for 24 hours
	keepWelcomes = 7 * 24 * time.Hour
	keepSessions = 24 * time.Hour
)

// keepPendingWelcomes returns how long a welcome waits for its device, which cannot read the messages without it.
func keepPendingWelcomes(messages time.Duration) time.Duration {
	return min(max(cmp.Or(messages, conversation.LongRetention), conversation.MaxKeyPackageLife), conversation.LongRetention)
}

// The cleaner deletes a batch of each kind of row. If there is no more to delete, it pauses for
// cleanupInterval. Otherwise it pauses for as long as the batch took, and not at all while it is
// more than cleanupBehind behind. Writes to a conversation wait for a batch that touches it, so
// batches grow only while they take less than cleanupSlice.
const (
	cleanupBatch    = 500
	maxCleanupBatch = 16_000
	cleanupSlice    = 400 * time.Millisecond
	cleanupBehind   = 2 * cleanupInterval
	cleanupInterval = time.Minute
)

// cleanupStore deletes expired rows.
type cleanupStore interface {
	DeleteExpired(ctx context.Context, r persistence.Retention, batch int) (persistence.CleanupCounts, error)
}

// cleaner deletes expired rows in small batches. Every node runs a cleaner, but the database allows
// only one of them to work at a time.
type cleaner struct {
	store     cleanupStore
	retention persistence.Retention
	log       *slog.Logger
	runs      *prometheus.CounterVec
	removed   *prometheus.CounterVec
	backlog   prometheus.Gauge
	batch     int
}

func newCleaner(store cleanupStore, messages, commits time.Duration, log *slog.Logger, reg prometheus.Registerer) (*cleaner, error) {
	c := &cleaner{
		store: store, log: log.With("component", "housekeeping"),
		retention: persistence.Retention{
			Commits: commits, Requests: keepRequests, Welcomes: keepWelcomes, PendingWelcomes: keepPendingWelcomes(messages), Sessions: keepSessions,
			SweepInterval: cleanupInterval,
		},
		runs: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "housekeeping_runs_total", Help: "Batches of expired rows that this node tried to delete, by outcome; busy: another node runs the cleanup.",
		}, []string{"outcome"}),
		removed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "housekeeping_removed_total", Help: "Expired rows and files that this node deleted, by kind; folded: conversations whose unread counts it updated.",
		}, []string{"kind"}),
		backlog: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "housekeeping_backlog_seconds", Help: "How long ago the oldest stored message expired, while this node deletes expired messages; 0 once it has caught up.",
		}),
		batch: cleanupBatch,
	}
	for _, outcome := range []string{"ok", "busy", "error"} {
		c.runs.WithLabelValues(outcome)
	}
	c.count(persistence.CleanupCounts{})
	for _, m := range []prometheus.Collector{c.runs, c.removed, c.backlog} {
		if err := reg.Register(m); err != nil {
			return nil, fmt.Errorf("registering the metrics of the cleanup: %w", err)
		}
	}
	return c, nil
}

// step deletes one batch of each kind, and returns the pause before the next.
func (c *cleaner) step(ctx context.Context) (time.Duration, error) {
	start := time.Now()
	removed, err := c.store.DeleteExpired(ctx, c.retention, c.batch)
	switch {
	case err != nil:
		c.runs.WithLabelValues("error").Inc()
		c.batch = cleanupBatch
		return cleanupInterval, fmt.Errorf("cleanup failed: %w", err)
	case removed.Busy:
		c.runs.WithLabelValues("busy").Inc()
		removed = persistence.CleanupCounts{} // the node that is working reports the backlog
	default:
		c.runs.WithLabelValues("ok").Inc()
	}
	c.backlog.Set(removed.Backlog.Seconds())
	if n := c.count(removed); n > 0 {
		c.log.Debug("deleted expired rows", "rows", n, "more", removed.More)
	}
	return c.adapt(removed, time.Since(start)), nil
}

// adapt sets the size of the next batch, and returns the pause before it.
func (c *cleaner) adapt(removed persistence.CleanupCounts, took time.Duration) time.Duration {
	switch {
	case !removed.More:
		c.batch = cleanupBatch
		return cleanupInterval
	case took > cleanupSlice:
		c.batch = max(c.batch/2, cleanupBatch)
	case took < cleanupSlice/2:
		c.batch = min(c.batch*2, maxCleanupBatch)
	}
	if removed.Backlog > cleanupBehind {
		return 0
	}
	return took
}

func (c *cleaner) count(r persistence.CleanupCounts) (total int64) {
	for kind, n := range map[string]int64{
		"messages": r.Messages, "commits": r.Commits, "key_packages": r.KeyPackages, "welcomes": r.Welcomes,
		"requests": r.Requests, "sessions": r.Sessions, "wants": r.ReleaseRequests, "access_tokens": r.AccessTokens, "folded": r.UnreadUpdates,
	} {
		c.removed.WithLabelValues(kind).Add(float64(n))
		total += n
	}
	return total
}
