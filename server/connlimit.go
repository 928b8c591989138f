package server

import (
	"container/list"
	"context"
	"crypto/tls"
	"net"
	"sync"
)

// connLimiter is a listener that limits the number of open connections. At the limit, a new
// connection replaces the one that has been idle the longest, so clients that never send a complete
// request cannot lock others out. If no connection is idle, the new one waits.
type connLimiter struct {
	net.Listener
	max int

	mu        sync.Mutex
	open      int
	idleConns list.List     // of *limitedConn, oldest first
	room      chan struct{} // wakes Accept; has a buffer of 1
	closed    chan struct{}
	once      sync.Once
}

func newConnLimiter(ln net.Listener, limit int) *connLimiter {
	return &connLimiter{Listener: ln, max: limit, room: make(chan struct{}, 1), closed: make(chan struct{})}
}

// Accept blocks until there is a connection and room for it, or the limiter is closed. Only one goroutine
// may call it.
func (l *connLimiter) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	limitUnsent(c)
	for {
		admitted, victim := l.admit(c)
		switch {
		case admitted != nil:
			return admitted, nil
		case victim != nil:
			_ = victim.Close() // it had no request
			continue
		}
		select {
		case <-l.room:
		case <-l.closed:
			_ = c.Close() // it was never served
			return nil, net.ErrClosed
		}
	}
}

// admit accepts c if there is room. Otherwise it returns the idle connection to close, if any.
func (l *connLimiter) admit(c net.Conn) (admitted, victim *limitedConn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open >= l.max {
		if oldest := l.idleConns.Front(); oldest != nil {
			victim = oldest.Value.(*limitedConn)
			victim.removeFromIdle()
			victim.evicted = true
		}
		return nil, victim
	}
	l.open++
	admitted = &limitedConn{Conn: c, limiter: l}
	admitted.idleElem = l.idleConns.PushBack(admitted)
	return admitted, nil
}

// Close stops accepting connections. Open ones stay open.
func (l *connLimiter) Close() error {
	l.once.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// wake makes Accept check for room again.
func (l *connLimiter) wake() {
	select {
	case l.room <- struct{}{}:
	default:
	}
}

// limitedConn is an open connection. The limiter's lock guards its fields.
type limitedConn struct {
	net.Conn
	limiter    *connLimiter
	idleElem   *list.Element // in idleConns; nil while a request is active
	evicted    bool
	closed     bool
	afterClose func() // called by Close, if not nil
}

// onClose calls f when the connection is closed.
func (c *limitedConn) onClose(f func()) {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	c.afterClose = f
}

// removeFromIdle removes the connection from idleConns. The caller holds the lock.
func (c *limitedConn) removeFromIdle() {
	if c.idleElem != nil {
		c.limiter.idleConns.Remove(c.idleElem)
		c.idleElem = nil
	}
}

// markActive records that the connection has a request. It returns false if the limiter has closed
// the connection.
func (c *limitedConn) markActive() bool {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	c.removeFromIdle()
	return !c.evicted
}

// markIdle records that the connection has no active request.
func (c *limitedConn) markIdle() {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	if c.idleElem == nil && !c.closed && !c.evicted {
		c.idleElem = c.limiter.idleConns.PushBack(c)
		c.limiter.wake()
	}
}

// Close closes the connection and makes room for another.
func (c *limitedConn) Close() error {
	c.limiter.mu.Lock()
	if !c.closed {
		c.closed = true
		c.limiter.open--
		c.removeFromIdle()
		c.limiter.wake()
		if c.afterClose != nil {
			defer c.afterClose()
		}
	}
	c.limiter.mu.Unlock()
	return c.Conn.Close()
}

// limitedConnOf returns the limited connection under c, which may use TLS.
func limitedConnOf(c net.Conn) *limitedConn {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn()
	}
	return c.(*limitedConn)
}

type connKey struct{}

// withConn makes the connection available to the handlers of its requests.
func withConn(ctx context.Context, c net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, limitedConnOf(c))
}
