package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// pingInterval is how often a connection is checked, and how long a node may send
	// nothing while calls wait before it receives a ping.
	pingInterval = 250 * time.Millisecond
	// pingTimeout is how long the node may take to respond to the ping.
	pingTimeout = time.Second
	// idleTimeout is how long a connection without calls is kept.
	idleTimeout = 90 * time.Second
)

// Reasons for closing a connection.
var (
	errUnresponsive = errors.New("node does not respond")
	errUnneeded     = errors.New("connection not needed any more")
)

// conn is the client's end of a connection.
type conn struct {
	frameWriter
	peer   *peer
	frames *frameReader
	done   chan struct{} // closed by closeWithError
	active atomic.Bool   // a frame has arrived since the last check

	// Guarded by the frameWriter's mu.
	calls    map[uint64]*call
	lastID   uint64
	draining bool  // accepts no more calls, and closes after the last response
	err      error // why the connection was closed
}

// call is a request awaiting its response.
type call struct {
	batch  uint64 // the frameWriter's batch that contains the request
	result chan result
}

type result struct {
	response Response
	err      error
}

func newConn(p *peer, t *tls.Conn, frames *frameReader) *conn {
	return &conn{frameWriter: newFrameWriter(t, 0), peer: p, frames: frames, done: make(chan struct{}), calls: map[uint64]*call{}}
}

// run serves the connection until it is closed.
func (c *conn) run() {
	var loops sync.WaitGroup
	loops.Go(func() {
		if err := c.frameWriter.run(c.done); err != nil {
			c.closeWithError(err)
		}
	})
	loops.Go(func() { c.closeWithError(c.read()) })
	c.monitor()
	loops.Wait()
}

// call sends r and waits for the response. It returns errNotSent if another
// connection should be tried.
func (c *conn) call(ctx context.Context, r *Request) (Response, error) {
	var timeout time.Duration
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline), time.Microsecond)
	}
	message := newRequestMessage(r, timeout)
	call := &call{result: make(chan result, 1)}
	c.mu.Lock()
	if c.draining || c.err != nil {
		c.mu.Unlock()
		return Response{}, notReceived(errNotSent)
	}
	c.lastID++
	id := c.lastID
	if err := c.appendLocked(frameRequest, id, message); err != nil {
		c.mu.Unlock()
		return Response{}, notReceived(err)
	}
	call.batch, c.calls[id] = c.batch, call
	c.mu.Unlock()
	notify(c.wake)

	select {
	case r := <-call.result:
		return r.response, r.err
	case <-ctx.Done():
	}
	if c.remove(id) == nil { // the result has arrived meanwhile
		r := <-call.result
		return r.response, r.err
	}
	c.send(frameCancel, id)
	return Response{}, outcomeUnknown(context.Cause(ctx))
}

// remove removes and returns the call with that id, or nil if the call has finished. It closes a
// draining connection after its last call.
func (c *conn) remove(id uint64) *call {
	c.mu.Lock()
	call := c.calls[id]
	delete(c.calls, id)
	last := c.draining && len(c.calls) == 0
	c.mu.Unlock()
	if last {
		c.closeWithError(errUnneeded)
	}
	return call
}

func (c *conn) read() error {
	for {
		kind, id, size, err := c.frames.header()
		if err != nil {
			return fmt.Errorf("reading: %w", err)
		}
		c.active.Store(true)
		body, err := c.frames.read(size)
		if err != nil {
			return fmt.Errorf("reading: %w", err)
		}
		c.peer.metrics.received.Add(float64(headerSize + size))
		switch kind {
		case frameResponse:
			r, err := decodeResponse(body)
			if err != nil {
				return err
			}
			if call := c.remove(id); call != nil {
				call.result <- newResult(r)
			}
		case frameGoAway:
			c.drain()
		}
	}
}

func newResult(r Response) result {
	switch r.Status {
	case statusBusy:
		return result{err: ErrBusy}
	case statusUnsupported:
		return result{err: notReceived(errUnsupported)}
	default:
		return result{response: r}
	}
}

// drain stops new calls on the connection and closes it after the last response.
func (c *conn) drain() {
	c.peer.drop(c)
	c.mu.Lock()
	c.draining = true
	unused := len(c.calls) == 0
	c.mu.Unlock()
	if unused {
		c.closeWithError(errUnneeded)
	}
}

// monitor checks at every pingInterval whether the node still responds and whether
// the connection is still used. It counts intervals instead of reading the clock:
// after a process was suspended, the clock would suggest that its peers did not respond.
func (c *conn) monitor() {
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	var silent, idle int
	var lastID uint64
	var written, unsent int64
	for {
		select {
		case <-ticker.C:
		case <-c.peer.client.ctx.Done():
			c.closeWithError(ErrClosed)
			continue
		case <-c.done:
			c.peer.metrics.queued.Sub(float64(unsent))
			c.peer.metrics.sent.Add(float64(c.written.Load() - written))
			return
		}
		c.mu.Lock()
		waiting, used := len(c.calls), c.lastID != lastID
		lastID = c.lastID
		n := c.unsentLocked()
		c.mu.Unlock()
		c.peer.metrics.queued.Add(float64(n - unsent))
		total := c.written.Load()
		c.peer.metrics.sent.Add(float64(total - written))
		// A large request may take a long time to transmit, and there is no response meanwhile.
		alive := c.active.Swap(false) || c.peer.large && total != written
		unsent, written = n, total

		idle++
		if used || waiting > 0 {
			idle = 0
		}
		silent++
		if alive || waiting == 0 {
			silent = 0
		}
		switch {
		case silent == 1:
			c.send(framePing, 0)
		case silent > 1+int(pingTimeout/pingInterval):
			c.closeWithError(errUnresponsive)
		case idle > int(idleTimeout/pingInterval):
			c.drain()
		}
	}
}

// unsentLocked returns how many requests are waiting to be written.
func (c *conn) unsentLocked() (n int64) {
	for _, call := range c.calls {
		if call.batch == c.batch {
			n++
		}
	}
	return n
}

// closeWithError closes the connection. Calls that were sent have an unknown outcome; the
// others may try another connection.
func (c *conn) closeWithError(err error) {
	c.peer.drop(c)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return
	}
	c.err = err
	close(c.done)
	_ = c.conn.(*tls.Conn).NetConn().Close() // without a last message, which could block
	if !errors.Is(err, errUnneeded) && !errors.Is(err, ErrClosed) {
		c.peer.client.log.Info("lost connection to node", "peer", c.peer.node, "address", c.peer.address, "calls", len(c.calls), "error", err)
	}
	for id, call := range c.calls {
		delete(c.calls, id)
		if call.batch == c.batch {
			call.result <- result{err: notReceived(errors.Join(errNotSent, err))}
		} else {
			call.result <- result{err: outcomeUnknown(err)}
		}
	}
}
