package sqlite

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"catbird/internal/backlog"
	"catbird/persistence"
)

// maxWaiting limits the callers that wait for a connection. Additional calls fail immediately.
const maxWaiting = 4096

var (
	errClosed         = errors.New("the store is closed")
	errTooManyWaiting = errors.New("too many callers wait for a connection")
	errNoneFree       = errors.New("no connection free in time")
)

// pool hands out connections in FIFO order, but serves urgent callers first: a session must be
// renewed in time no matter how many writes are waiting.
type pool struct {
	max     int
	waiting backlog.Queue

	mu      sync.Mutex
	idle    []*conn
	busy    int
	urgent  list.List // of *waiter
	normal  list.List
	waits   int64
	closed  bool
	drained chan struct{} // closed when the pool is closed and all connections are returned
}

// waiter waits for a connection. It receives nil if the pool is closed.
type waiter struct{ ready chan *conn }

func newPool(conns ...*conn) *pool {
	return &pool{max: len(conns), idle: conns, drained: make(chan struct{})}
}

// acquire returns a free connection. If there is none, it waits until one is released or ctx is
// done.
func (p *pool) acquire(ctx context.Context, urgent bool) (*conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("%w: %w", persistence.ErrUnavailable, err)
	}
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		return nil, fmt.Errorf("%w: %w", persistence.ErrUnavailable, errClosed)
	}
	if n := len(p.idle); n > 0 {
		c := p.idle[n-1]
		p.idle = p.idle[:n-1]
		p.busy++
		p.mu.Unlock()
		return c, nil
	}
	queue := &p.normal
	if urgent {
		queue = &p.urgent
	} else if queue.Len() >= maxWaiting {
		p.mu.Unlock()
		return nil, fmt.Errorf("%w: %w", persistence.ErrBusy, errTooManyWaiting)
	}
	w := &waiter{ready: make(chan *conn, 1)}
	elem := queue.PushBack(w)
	p.waits++
	p.mu.Unlock()
	defer p.waiting.Leave(p.waiting.Enter())
	return p.wait(ctx, queue, elem, w)
}

func (p *pool) wait(ctx context.Context, queue *list.List, elem *list.Element, w *waiter) (*conn, error) {
	select {
	case c := <-w.ready:
		if c == nil {
			return nil, fmt.Errorf("%w: %w", persistence.ErrUnavailable, errClosed)
		}
		return c, nil
	case <-ctx.Done():
	}
	p.mu.Lock()
	queue.Remove(elem) // no effect if w has received a connection
	p.mu.Unlock()
	select {
	case c := <-w.ready:
		if c != nil {
			p.release(c)
		}
	default:
	}
	return nil, fmt.Errorf("%w: %w: %w", persistence.ErrBusy, errNoneFree, ctx.Err())
}

func (p *pool) hasUrgentWaiter() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.urgent.Len() > 0
}

// release returns a connection, which goes to the next waiter.
func (p *pool) release(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, queue := range []*list.List{&p.urgent, &p.normal} {
		if first := queue.Front(); first != nil {
			queue.Remove(first).(*waiter).ready <- c
			return
		}
	}
	p.busy--
	p.idle = append(p.idle, c)
	if p.closed && p.busy == 0 {
		close(p.drained)
	}
}

// close rejects all waiting callers, waits until all connections are returned, and closes them.
func (p *pool) close() error {
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		<-p.drained
		return nil
	}
	p.closed = true
	for _, queue := range []*list.List{&p.urgent, &p.normal} {
		for first := queue.Front(); first != nil; first = queue.Front() {
			queue.Remove(first).(*waiter).ready <- nil
		}
	}
	if p.busy == 0 {
		close(p.drained)
	}
	p.mu.Unlock()
	<-p.drained
	var errs []error
	for _, c := range p.idle {
		errs = append(errs, c.close())
	}
	return errors.Join(errs...)
}

func (p *pool) stats() persistence.PoolStats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return persistence.PoolStats{Active: p.busy, Idle: len(p.idle), Max: p.max, Waits: p.waits}
}

// Backlog returns how long requests have been waiting for a connection, or 0 if few are.
func (s *Store) Backlog() time.Duration { return max(s.readers.waiting.Age(), s.writers.waiting.Age()) }
