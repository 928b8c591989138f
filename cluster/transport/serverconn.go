package transport

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync"
	"time"
)

const (
	// maxRunning bounds the requests in progress of one connection. It is twice the client's limit,
	// because a client does not count the requests that it has canceled.
	maxRunning = 8192
	// maxUnread is the size in bytes of the unsent responses above which no more
	// requests are read.
	maxUnread = 1 << 20
	// readTimeout closes the connections of clients that have vanished. Clients close
	// theirs earlier.
	readTimeout = 5 * time.Minute
	// writeTimeout is how long a client may take to receive a record.
	writeTimeout = 10 * time.Second
)

// serverConn is the server's end of a connection.
type serverConn struct {
	frameWriter
	server *Server
	node   string // the client's name
	frames *frameReader

	ctx      context.Context // canceled when the connection closes
	cancel   context.CancelCauseFunc
	handlers sync.WaitGroup

	running map[uint64]context.CancelFunc // by request, guarded by the frameWriter's mu
}

func newServerConn(s *Server, t *tls.Conn) *serverConn {
	c := &serverConn{
		frameWriter: newFrameWriter(t, writeTimeout), server: s, node: t.ConnectionState().PeerCertificates[0].Subject.CommonName,
		frames: newFrameReader(t), running: map[uint64]context.CancelFunc{},
	}
	c.ctx, c.cancel = context.WithCancelCause(s.ctx)
	return c
}

// run serves the connection until it ends.
func (c *serverConn) run() {
	c.send(frameReady, 0)
	stop := context.AfterFunc(c.ctx, func() { _ = c.conn.(*tls.Conn).NetConn().Close() }) // interrupts reads and writes
	defer stop()
	c.handlers.Go(func() {
		if err := c.frameWriter.run(c.ctx.Done()); err != nil {
			c.cancel(err)
		}
	})
	err := c.read()
	c.mu.Lock()
	aborted := len(c.running)
	c.mu.Unlock()
	if aborted > 0 {
		c.server.log.Info("lost connection from node", "peer", c.node, "requests", aborted, "error", err)
	}
	c.cancel(err)
	c.handlers.Wait()
}

func (c *serverConn) read() error {
	for {
		if err := c.awaitSpace(); err != nil {
			return err
		}
		if c.frames.r.Buffered() == 0 {
			_ = c.conn.SetReadDeadline(time.Now().Add(readTimeout)) // fails only on a closed connection, as the read does
		}
		kind, id, size, err := c.frames.header()
		if err != nil {
			return fmt.Errorf("reading: %w", err)
		}
		if kind == frameRequest {
			err = c.receive(id, size)
		} else {
			err = c.frames.skip(size)
		}
		if err != nil {
			return fmt.Errorf("reading: %w", err)
		}
		switch kind {
		case framePing:
			c.send(framePong, id)
		case frameCancel:
			c.mu.Lock()
			if cancel := c.running[id]; cancel != nil {
				cancel()
			}
			c.mu.Unlock()
		}
	}
}

// awaitSpace blocks while the client does not read its responses.
func (c *serverConn) awaitSpace() error {
	for {
		c.mu.Lock()
		full := c.out.Len() > maxUnread
		c.mu.Unlock()
		if !full {
			return nil
		}
		select {
		case <-c.space:
		case <-c.ctx.Done():
			return context.Cause(c.ctx)
		}
	}
}

// receive reads a request and starts to serve it.
func (c *serverConn) receive(id uint64, size int) error {
	s := c.server
	if !s.reserve(size) {
		c.respond(id, false, &Response{Status: statusBusy})
		return c.frames.skip(size)
	}
	body, err := c.frames.read(size)
	var m requestMessage
	if err == nil {
		err = decoding.Unmarshal(body, &m)
	}
	if err != nil {
		s.release(size)
		return err
	}
	r := m.request()
	if resp, ok := c.respondNow(&m, &r); ok {
		s.release(size)
		c.respond(id, r.Change != nil, &resp)
		return nil
	}
	timeout := maxDuration
	if m.Timeout > 0 {
		timeout = min(m.Timeout, maxDuration)
	}
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	c.mu.Lock()
	c.running[id] = cancel
	c.mu.Unlock()
	s.metrics.inFlight.Inc()
	c.handlers.Go(func() {
		resp := s.handle(ctx, &r)
		cancel()
		s.release(size)
		s.metrics.inFlight.Dec()
		c.respond(id, r.Change != nil, &resp)
	})
	return nil
}

// respondNow returns the response to a request that needs no goroutine.
func (c *serverConn) respondNow(m *requestMessage, r *Request) (resp Response, ok bool) {
	c.mu.Lock()
	full := len(c.running) >= maxRunning
	c.mu.Unlock()
	switch {
	case full:
		return Response{Status: statusBusy}, true
	case r.Change != nil:
		return Response{Status: statusUnsupported}, r.Change.Command == nil
	case r.Convo == "" || m.sampled():
		return Response{}, false
	default:
		return c.server.cfg.Handler.TryEpoch(r.Convo, r.Caller)
	}
}

// respond queues the response to a request.
func (c *serverConn) respond(id uint64, change bool, r *Response) {
	c.server.metrics.served(change, r.Status)
	message := newResponseMessage(r)
	c.mu.Lock()
	delete(c.running, id)
	err := c.appendLocked(frameResponse, id, message)
	c.mu.Unlock()
	if err != nil {
		c.cancel(err) // closes the connection, so that the client does not wait for the response
		return
	}
	notify(c.wake)
}
