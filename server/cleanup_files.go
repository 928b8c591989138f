package server

import (
	"context"
	"errors"
	"fmt"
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
	// fileTimeout limits a batch, so that it ends before another node takes its uploads.
	fileTimeout = fileRetry / 2
	// filePause is the time between two full batches.
	filePause    = 200 * time.Millisecond
	sweepTimeout = 6 * time.Hour
)

// fileCleaner deletes the bytes of expired uploads. Every node runs one, and the database gives each of them
// different uploads.
type fileCleaner struct {
	store   persistence.Uploads
	blobs   blob.Store
	removed prometheus.Counter
}

func newFileCleaner(store persistence.Uploads, blobs blob.Store, c *cleaner) *fileCleaner {
	return &fileCleaner{store: store, blobs: blobs, removed: c.removed.WithLabelValues("files")}
}

// ownsFiles reports whether the store for files belongs to the database. Until it does, deletions wait.
func (s *Server) ownsFiles() bool { return s.fileStatus().State == files.Owned }

// deleteFileBatch deletes the bytes of some expired uploads, and returns the pause before the next batch.
func (s *Server) deleteFileBatch(ctx context.Context) (time.Duration, error) {
	more, err := s.fileCleaner.deleteExpired(ctx, s.files.Hold)
	if more && err == nil {
		return filePause, nil
	}
	return cleanupInterval, err
}

// sweepFiles deletes files without a record, unless there are too many.
func (s *Server) sweepFiles(ctx context.Context) error {
	_, err := s.fileCleaner.sweep(ctx, s.files, 0)
	return err
}

func (c *fileCleaner) sweep(ctx context.Context, guard *files.Guard, confirmed int64) (files.Sweep, error) {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	result, err := guard.Sweep(ctx, confirmed)
	c.removed.Add(float64(result.Deleted))
	return result, err
}

// holdFunc is [files.Guard.Hold].
type holdFunc func(context.Context, []persistence.ExpiredUpload) (due []persistence.ExpiredUpload, err error)

// deleteExpired deletes one batch. A record goes only after its bytes, and only if they cannot arrive again.
func (c *fileCleaner) deleteExpired(ctx context.Context, hold holdFunc) (more bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, fileTimeout)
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
