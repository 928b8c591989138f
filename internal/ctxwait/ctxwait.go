// Package ctxwait provides waits that return early when a context is done.
package ctxwait

import (
	"context"
	"sync"
	"time"
)

// Group waits for wg, or until ctx is done.
func Group(ctx context.Context, wg *sync.WaitGroup) error {
	return Call(ctx, func() error {
		wg.Wait()
		return nil
	})
}

// Sleep waits for d. It returns false if ctx is done first.
func Sleep(ctx context.Context, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

// UntilTick returns the time until the clock shows the next multiple of d. Loops that wait for it wake an idle process
// together. Waking costs more than what most of them do.
func UntilTick(d time.Duration) time.Duration { return d - time.Duration(time.Now().UnixNano())%d }

// Call calls f, which takes no context, and stops waiting for it when ctx is done.
func Call(ctx context.Context, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
