package sqlite

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"catbird/persistence"
)

// maxSharedWrites keeps a shared transaction short, because appends wait for it.
const maxSharedWrites = 32

var errSharedWritePanicked = errors.New("a write in the shared transaction panicked")

// sharedWrites collects the small writes that wait for the connection at the same time.
type sharedWrites struct {
	mu   sync.Mutex
	next *sharedTransaction // nil if no transaction takes further writes
}

type sharedTransaction struct {
	writes []func(*conn) error
	err    error
	done   chan struct{}
}

// writeShared is like write, but calls that wait together share one transaction, and so one sync of the disk. The
// first of them runs it. If it stores nothing, each call tries again alone. f may still run after ctx is done.
func (s *Store) writeShared(ctx context.Context, operation string, f func(*conn) error) error {
	if err := ctx.Err(); err != nil {
		return wrapError(operation, fmt.Errorf("%w: %w", persistence.ErrUnavailable, err))
	}
	t, first := s.shared.join(f)
	if first {
		s.runShared(ctx, operation, t)
	} else if err := s.awaitShared(ctx, t); err != nil {
		return wrapError(operation, fmt.Errorf("%w: %w", persistence.ErrOutcomeUnknown, err))
	}
	if t.err == nil || len(t.writes) == 1 || errors.Is(t.err, persistence.ErrOutcomeUnknown) {
		return t.err
	}
	return s.write(ctx, operation, f)
}

func (s *Store) runShared(ctx context.Context, operation string, t *sharedTransaction) {
	defer close(t.done)
	defer s.shared.seal(t) // if it gets no connection
	t.err = s.write(ctx, operation, func(c *conn) error {
		s.shared.seal(t)
		for _, f := range t.writes {
			if err := f(c); err != nil {
				return err
			}
		}
		return nil
	})
}

func (s *Store) awaitShared(ctx context.Context, t *sharedTransaction) error {
	defer s.writers.waiting.Leave(s.writers.waiting.Enter())
	select {
	case <-t.done:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (w *sharedWrites) join(f func(*conn) error) (t *sharedTransaction, first bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if first = w.next == nil || len(w.next.writes) == maxSharedWrites; first {
		w.next = &sharedTransaction{err: errSharedWritePanicked, done: make(chan struct{})}
	}
	w.next.writes = append(w.next.writes, f)
	return w.next, first
}

// seal keeps further writes out of t.
func (w *sharedWrites) seal(t *sharedTransaction) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.next == t {
		w.next = nil
	}
}
