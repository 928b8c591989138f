package sqlite

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"catbird/persistence"
)

// newTestPool returns a pool of connections without a database.
func newTestPool(n int) *pool {
	conns := make([]*conn, n)
	for i := range conns {
		conns[i] = &conn{}
	}
	return newPool(conns...)
}

func mustAcquire(t *testing.T, p *pool) *conn {
	t.Helper()
	c, err := p.acquire(t.Context(), false)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPoolServesUrgentCallersFirst(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newTestPool(1)
		held := mustAcquire(t, p)
		order := make(chan string, 4)
		for _, name := range []string{"a", "b", "urgent a", "urgent b"} {
			go func() {
				c, err := p.acquire(t.Context(), len(name) > 1)
				if err != nil {
					t.Error(err)
					return
				}
				order <- name
				p.release(c)
			}()
			synctest.Wait()
		}
		p.release(held)
		for _, want := range []string{"urgent a", "urgent b", "a", "b"} {
			if got := <-order; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
		synctest.Wait()
		if s := p.stats(); s != (persistence.PoolStats{Idle: 1, Max: 1, Waits: 4}) {
			t.Errorf("stats: got %+v, want 1 idle connection of 1, and 4 waits", s)
		}
	})
}

func TestPoolWithCanceledWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newTestPool(1)
		held := mustAcquire(t, p)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		for range 3 {
			go func() {
				c, err := p.acquire(ctx, false)
				if err == nil {
					p.release(c)
				}
				done <- err
			}()
		}
		synctest.Wait()
		cancel()
		for range 3 {
			if err := <-done; !errors.Is(err, persistence.ErrUnavailable) || !errors.Is(err, context.Canceled) {
				t.Errorf("got error %v, want unavailable for a canceled context", err)
			}
		}
		p.release(held)
		if s := p.stats(); s.Idle != 1 || s.Active != 0 {
			t.Errorf("stats: got %+v, want 1 idle connection and none active", s)
		}
	})
}

func TestPoolKeepsConnectionOfCanceledWaiter(t *testing.T) {
	t.Parallel()
	p := newTestPool(1)
	held := mustAcquire(t, p)
	ctx, cancel := context.WithCancel(t.Context())
	w := &waiter{ready: make(chan *conn, 1)}
	elem := p.normal.PushBack(w)
	p.release(held) // handed over
	cancel()        // and canceled at the same time
	if c, err := p.wait(ctx, &p.normal, elem, w); err == nil {
		p.release(c)
	}
	if s := p.stats(); s.Idle != 1 || s.Active != 0 {
		t.Errorf("stats: got %+v, want 1 idle connection and none active", s)
	}
}

func TestPoolLimitsWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newTestPool(1)
		held := mustAcquire(t, p)
		ctx, cancel := context.WithCancel(t.Context())
		for range maxWaiting {
			go func() { _, _ = p.acquire(ctx, false) }()
		}
		synctest.Wait()
		if _, err := p.acquire(ctx, false); !errors.Is(err, errTooManyWaiting) || !errors.Is(err, persistence.ErrUnavailable) {
			t.Errorf("got error %v, want errTooManyWaiting", err)
		}
		cancel()
		synctest.Wait()
		p.release(held)
	})
}

// Close rejects waiting and new calls, and waits for running ones.
func TestCloseWaitsForRunningCalls(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	held := mustAcquire(t, s.writers)
	rejected := make(chan error)
	go func() { rejected <- s.StartSession(t.Context(), persistence.Session{ID: "late"}) }()
	awaitWaiters(t, s.writers, 1)
	closed := make(chan error, 2)
	for range 2 {
		go func() { closed <- s.Close() }()
	}
	if err := <-rejected; !errors.Is(err, persistence.ErrUnavailable) || !errors.Is(err, errClosed) {
		t.Errorf("a waiting call: got %v, want ErrUnavailable and errClosed", err)
	}
	if _, err := s.writers.acquire(t.Context(), true); !errors.Is(err, errClosed) {
		t.Errorf("a new call: got %v, want errClosed", err)
	}
	if len(closed) != 0 {
		t.Error("Close returned while a connection was in use")
	}
	if err := startSession(held, "running"); err != nil {
		t.Errorf("a running call: %v", err)
	}
	s.writers.release(held)
	for range 2 {
		if err := <-closed; err != nil {
			t.Error(err)
		}
	}
}
