// Package shutdown stops the components of a process in the reverse order of their startup.
package shutdown

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"
)

// GracePeriod is how long a hook may take if the time for the whole shutdown is
// already spent: enough to send one statement or to close a file.
const GracePeriod = 250 * time.Millisecond

type hook struct {
	name    string
	timeout time.Duration
	stop    func(ctx context.Context) error
}

// Hooks is a list of functions to run at shutdown. It is safe for concurrent use.
type Hooks struct {
	log *slog.Logger

	mu      sync.Mutex
	hooks   []hook
	started bool
	done    chan struct{} // closed when the first Run has finished
	err     error
}

// New returns an empty list of hooks.
func New(log *slog.Logger) *Hooks {
	return &Hooks{log: log, done: make(chan struct{})}
}

// Add adds a hook. Call it right after starting the component that the hook stops. timeout limits
// the hook in addition to the context of Run; 0 means no additional limit.
func (h *Hooks) Add(name string, timeout time.Duration, stop func(ctx context.Context) error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hooks = append(h.hooks, hook{name, timeout, stop})
}

// Run runs all hooks in reverse order and joins their errors. A hook that
// fails does not keep the others from running. Later calls wait for the first one and return its
// error, unless ctx is done first.
func (h *Hooks) Run(ctx context.Context) error {
	h.mu.Lock()
	if h.started {
		h.mu.Unlock()
		select {
		case <-h.done:
			return h.err
		case <-ctx.Done():
			return fmt.Errorf("waiting for the shutdown: %w", context.Cause(ctx))
		}
	}
	h.started = true
	hooks := h.hooks
	h.mu.Unlock()

	var errs []error
	for _, hook := range slices.Backward(hooks) {
		if err := h.run(ctx, hook); err != nil {
			errs = append(errs, err)
		}
	}
	h.err = errors.Join(errs...)
	close(h.done)
	return h.err
}

func (h *Hooks) run(ctx context.Context, hook hook) error {
	if ctx.Err() != nil {
		ctx, hook.timeout = context.WithoutCancel(ctx), GracePeriod
	}
	if hook.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, hook.timeout)
		defer cancel()
	}
	began := time.Now()
	if err := hook.stop(ctx); err != nil {
		return fmt.Errorf("stopping %s: %w", hook.name, err)
	}
	h.log.Debug("stopped", "part", hook.name, "took", time.Since(began))
	return nil
}
