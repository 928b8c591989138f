package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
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
	// A welcome is useless once its key package has expired.
	keepPendingWelcomes = conversation.MaxKeyPackageLife
)

// The cleaner deletes a batch of each kind of row, then pauses: briefly if there is more to
// delete, and for cleanupInterval if there is not.
const (
	cleanupBatch    = 500
	cleanupPause    = 250 * time.Millisecond
	cleanupInterval = time.Minute
	cleanupTimeout  = 30 * time.Second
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
}

func newCleaner(store cleanupStore, commits time.Duration, log *slog.Logger, reg prometheus.Registerer) (*cleaner, error) {
	c := &cleaner{
		store: store, log: log.With("component", "housekeeping"),
		retention: persistence.Retention{
			Commits: commits, Requests: keepRequests, Welcomes: keepWelcomes, PendingWelcomes: keepPendingWelcomes, Sessions: keepSessions,
		},
		runs: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "housekeeping_runs_total", Help: "Batches of expired rows that this node tried to delete, by outcome.",
		}, []string{"outcome"}),
		removed: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "housekeeping_removed_total", Help: "Expired rows that this node deleted, and conversations whose messages it counted, by kind.",
		}, []string{"kind"}),
	}
	for _, outcome := range []string{"ok", "busy", "error"} {
		c.runs.WithLabelValues(outcome)
	}
	c.count(persistence.CleanupCounts{})
	for _, m := range []prometheus.Collector{c.runs, c.removed} {
		if err := reg.Register(m); err != nil {
			return nil, fmt.Errorf("registering the metrics of the cleanup: %w", err)
		}
	}
	return c, nil
}

// run deletes expired rows until ctx is done.
func (c *cleaner) run(ctx context.Context) {
	wait := rand.N(cleanupInterval) // jitter, for nodes that start at the same time
	for {
		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			t.Stop()
			return
		case <-t.C:
		}
		wait = cleanupInterval
		if c.deleteBatch(ctx) {
			wait = cleanupPause
		}
	}
}

// deleteBatch deletes one batch of each kind and reports whether there is more.
func (c *cleaner) deleteBatch(ctx context.Context) (more bool) {
	call, cancel := context.WithTimeout(ctx, cleanupTimeout)
	defer cancel()
	removed, err := c.store.DeleteExpired(call, c.retention, cleanupBatch)
	switch {
	case err != nil && ctx.Err() != nil:
		return false
	case errors.Is(err, persistence.ErrUnavailable):
		c.runs.WithLabelValues("error").Inc()
		c.log.Debug("cleanup postponed: the database is unreachable", "error", err)
		return false
	case err != nil:
		c.runs.WithLabelValues("error").Inc()
		c.log.Warn("cleanup failed", "error", err)
		return false
	case removed.Busy:
		c.runs.WithLabelValues("busy").Inc()
		return false
	}
	c.runs.WithLabelValues("ok").Inc()
	if n := c.count(removed); n > 0 {
		c.log.Debug("deleted expired rows", "rows", n, "more", removed.More)
	}
	return removed.More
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
