package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/server/files"
)

const (
	fileBatch = 100
	// fileRetry is the time after which the bytes of an expired upload are deleted again, in case a node
	// has failed or a PUT has arrived in between.
	fileRetry = 10 * time.Minute
	// filePause is the shortest time between two runs, however many requests delete files.
	filePause = 200 * time.Millisecond
	// One node looks for files without a record once a day. Each asks for its turn at least once an hour.
	sweepPoll     = time.Hour
	sweepInterval = 24 * time.Hour
	sweepTimeout  = 6 * time.Hour
)

// fileCleaner deletes the bytes of expired uploads. Every node runs one, and the database gives each of them
// different uploads.
type fileCleaner struct {
	store   persistence.Uploads
	blobs   blob.Store
	log     *slog.Logger
	removed prometheus.Counter
	failed  prometheus.Counter
	wakeups chan struct{}
}

func newFileCleaner(store persistence.Uploads, blobs blob.Store, c *cleaner) *fileCleaner {
	return &fileCleaner{
		store: store, blobs: blobs, log: c.log, wakeups: make(chan struct{}, 1),
		removed: c.removed.WithLabelValues("files"), failed: c.runs.WithLabelValues("error"),
	}
}

// wake starts a run soon. It does not block.
func (c *fileCleaner) wake() {
	select {
	case c.wakeups <- struct{}{}:
	default:
	}
}

// run deletes the bytes of expired uploads until ctx is done. Their records wait while the store is not owned.
func (c *fileCleaner) run(ctx context.Context, guard *files.Guard) {
	for awaitOwned(ctx, guard) {
		more, err := c.deleteExpired(ctx, guard.Hold)
		c.report(ctx, err)
		if !pauseFor(ctx, filePause, nil) || (!more || err != nil) && !pauseFor(ctx, cleanupInterval, c.wakeups) {
			return
		}
	}
}

// runSweeps deletes files without a record until ctx is done.
func (c *fileCleaner) runSweeps(ctx context.Context, guard *files.Guard, jobs persistence.Jobs) {
	for pauseFor(ctx, rand.N(sweepPoll), nil) && awaitOwned(ctx, guard) {
		taken, err := jobs.TakeTurn(ctx, "sweep files", sweepInterval)
		if taken {
			_, err = c.sweep(ctx, guard, 0)
		}
		c.report(ctx, err)
	}
}

func (c *fileCleaner) sweep(ctx context.Context, guard *files.Guard, confirmed int64) (files.Sweep, error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	result, err := guard.Sweep(ctx, confirmed)
	c.removed.Add(float64(result.Deleted))
	return result, err
}

// awaitOwned waits until the store belongs to the database. It returns false if ctx is done first.
func awaitOwned(ctx context.Context, guard *files.Guard) bool {
	for {
		changed := guard.Changed()
		if guard.Status().State == files.Owned {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-changed:
		}
	}
}

// pauseFor waits for d or for a wakeup. It returns false if ctx is done first.
func pauseFor(ctx context.Context, d time.Duration, wakeups <-chan struct{}) bool {
	select {
	case <-ctx.Done():
		return false
	case <-wakeups:
	case <-time.After(d):
	}
	return true
}

func (c *fileCleaner) report(ctx context.Context, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	c.failed.Inc()
	level := slog.LevelWarn
	if errors.Is(err, persistence.ErrUnavailable) {
		level = slog.LevelDebug
	}
	c.log.Log(ctx, level, "cleanup of files failed", "error", err)
}

// holdFunc is [files.Guard.Hold].
type holdFunc func(context.Context, []persistence.ExpiredUpload) (due []persistence.ExpiredUpload, err error)

// deleteExpired deletes one batch. A record goes only after its bytes, and only if they cannot arrive again.
func (c *fileCleaner) deleteExpired(ctx context.Context, hold holdFunc) (more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, fileRetry/2)
	defer cancel()
	uploads, err := c.store.TakeExpiredUploads(ctx, fileRetry, fileBatch)
	if err != nil {
		return false, err
	}
	due, err := hold(ctx, uploads)
	if err != nil {
		return false, err
	}
	var done []string
	var failure error
	for _, u := range due {
		if err := c.blobs.Delete(ctx, persistence.UploadKey(u.ID)); err != nil {
			failure = fmt.Errorf("delete upload %s: %w", u.ID, err)
			if errors.Is(err, files.ErrNotOwned) {
				break
			}
		} else if u.Final {
			done = append(done, u.ID)
		}
	}
	if len(done) > 0 {
		if err := c.store.ForgetUploads(ctx, done); err != nil {
			return false, err
		}
		c.removed.Add(float64(len(done)))
	}
	return len(uploads) == fileBatch, failure
}
