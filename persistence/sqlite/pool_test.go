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

func mustTake(t *testing.T, p *pool) *conn {
	t.Helper()
	c, err := p.take(t.Context(), false)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestPoolOrder(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newTestPool(1)
		held := mustTake(t, p)
		order := make(chan string, 4)
		for _, name := range []string{"a", "b", "urgent a", "urgent b"} {
			go func() {
				c, err := p.take(t.Context(), len(name) > 1)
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
			t.Errorf("stats: %+v", s)
		}
	})
}

func TestPoolWithCanceledWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newTestPool(1)
		held := mustTake(t, p)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		for range 3 {
			go func() {
				c, err := p.take(ctx, false)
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
			t.Errorf("stats: %+v", s)
		}
	})
}

func TestPoolWithLateConnection(t *testing.T) {
	t.Parallel()
	p := newTestPool(1)
	held := mustTake(t, p)
	ctx, cancel := context.WithCancel(t.Context())
	w := &waiter{ready: make(chan *conn, 1)}
	place := p.normal.PushBack(w)
	p.release(held) // handed over
	cancel()        // and canceled at the same time
	if c, err := p.wait(ctx, &p.normal, place, w); err == nil {
		p.release(c)
	}
	if s := p.stats(); s.Idle != 1 || s.Active != 0 {
		t.Errorf("stats: %+v", s)
	}
}

func TestPoolLimitsWaiters(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		p := newTestPool(1)
		held := mustTake(t, p)
		ctx, cancel := context.WithCancel(t.Context())
		for range maxWaiting {
			go func() { _, _ = p.take(ctx, false) }()
		}
		synctest.Wait()
		if _, err := p.take(ctx, false); !errors.Is(err, errTooManyWaiting) || !errors.Is(err, persistence.ErrUnavailable) {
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
	held := mustTake(t, s.writers)
	rejected := make(chan error)
	go func() { rejected <- s.StartSession(t.Context(), persistence.Session{ID: "late"}) }()
	waiting(t, s.writers, 1)
	closed := make(chan error, 2)
	for range 2 {
		go func() { closed <- s.Close() }()
	}
	if err := <-rejected; !errors.Is(err, persistence.ErrUnavailable) || !errors.Is(err, errClosed) {
		t.Errorf("a waiting call: %v", err)
	}
	if _, err := s.writers.take(t.Context(), true); !errors.Is(err, errClosed) {
		t.Errorf("a new call: %v", err)
	}
	if len(closed) != 0 {
		t.Error("closed while a connection was busy")
	}
	if err := startSession(held, "at work"); err != nil {
		t.Errorf("a running call: %v", err)
	}
	s.writers.release(held)
	for range 2 {
		if err := <-closed; err != nil {
			t.Error(err)
		}
	}
}
