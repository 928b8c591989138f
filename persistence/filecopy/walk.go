package filecopy

import (
	"context"
	"fmt"
	"sync"

	"golang.org/x/sync/errgroup"

	"catbird/persistence"
)

const (
	pageSize = 500
	// workers hides the latency of a bucket.
	workers     = 8
	maxExamples = 10
)

// eachUpload calls f for all live uploads, several at a time, until f fails.
func eachUpload(ctx context.Context, db persistence.LiveUploads, f func(context.Context, persistence.ListedUpload) error) error {
	for from := ""; ; {
		page, err := db.ListUploads(ctx, from, pageSize+1)
		if err != nil {
			return fmt.Errorf("list the uploads: %w", err)
		}
		group, running := errgroup.WithContext(ctx)
		group.SetLimit(workers)
		for _, u := range page[:min(len(page), pageSize)] {
			group.Go(func() error {
				if running.Err() != nil {
					return context.Cause(running)
				}
				return f(running, u)
			})
		}
		if err := group.Wait(); err != nil || len(page) <= pageSize {
			return err
		}
		from = page[pageSize].ID
	}
}

// Sizes returns the size of each live upload, by the key of its file.
func Sizes(ctx context.Context, db persistence.LiveUploads) (map[string]int64, error) {
	var mu sync.Mutex
	sizes := map[string]int64{}
	return sizes, eachUpload(ctx, db, func(_ context.Context, u persistence.ListedUpload) error {
		mu.Lock()
		defer mu.Unlock()
		sizes[persistence.UploadKey(u.ID)] = u.Size
		return nil
	})
}

// isLive reports whether u has not been deleted since it was listed.
func isLive(ctx context.Context, db persistence.LiveUploads, u persistence.ListedUpload) (bool, error) {
	page, err := db.ListUploads(ctx, u.ID, 1)
	return len(page) > 0 && page[0].ID == u.ID, err
}

func addExample(f *persistence.Finding, u persistence.ListedUpload, cause error) {
	if f.Count++; len(f.Examples) < maxExamples {
		f.Examples = append(f.Examples, persistence.Example{Convo: u.Convo, Detail: fmt.Sprintf("upload %s: %v", u.ID, cause)})
	}
}
