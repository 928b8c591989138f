package transport

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// maxRunning bounds the requests in progress of one stream. It is twice the client's limit,
	// because a client does not count the requests that it has canceled.
	maxRunning = 8192
	// maxUnread is the size in bytes of the unsent responses above which no more
	// requests are read.
	maxUnread = 1 << 20
	// readTimeout closes the connections of clients that have vanished. Clients close
	// theirs earlier.
	readTimeout = 5 * time.Minute
	// writeTimeout is how long a client may take to receive one write.
	writeTimeout = 10 * time.Second
)

// serverStream is the server's end of a stream.
type serverStream struct {
	itemQueue
	server  *Server
	request *http.Request
	w       http.ResponseWriter
	control *http.ResponseController

	ctx      context.Context //nolint:containedctx // it is the lifetime of the stream, not of one call
	cancel   context.CancelCauseFunc
	handlers sync.WaitGroup

	running map[uint64]context.CancelFunc // by request, guarded by the queue's mu
}

func newServerStream(s *Server, w http.ResponseWriter, r *http.Request) *serverStream {
	c := &serverStream{server: s, request: r, w: w, control: http.NewResponseController(w), running: map[uint64]context.CancelFunc{}}
	c.ctx, c.cancel = context.WithCancelCause(s.ctx)
	c.itemQueue = newItemQueue(c.ctx.Done())
	return c
}

// run serves the stream until it ends.
func (c *serverStream) run() {
	context.AfterFunc(c.ctx, func() { abort(c.request) })
	if err := c.accept(); err != nil {
		return
	}
	c.handlers.Go(func() {
		_, err := io.Copy(streamBodies{c}, &c.itemQueue)
		c.cancel(err)
	})
	err := c.read()
	c.mu.Lock()
	aborted := len(c.running)
	c.mu.Unlock()
	if aborted > 0 {
		c.server.log.Info("lost connection from node", "peer", callerOf(c.request), "requests", aborted, "error", err)
	}
	c.cancel(err)
	c.handlers.Wait()
}

// accept sends the header of the response, after which the client sends requests.
func (c *serverStream) accept() error {
	if err := c.control.EnableFullDuplex(); err != nil {
		return err
	}
	c.w.Header().Set("Content-Type", sequenceType)
	c.w.Header().Set(featuresHeader, c.server.features.String())
	_, err := streamBodies{c}.Write(nil)
	return err
}

// streamBodies reads the body of a stream's request and writes that of its response, with a
// deadline for each read and write. Setting one fails only on a closed connection.
type streamBodies struct{ c *serverStream }

// Read implements [io.Reader].
func (b streamBodies) Read(p []byte) (int, error) {
	_ = b.c.control.SetReadDeadline(time.Now().Add(readTimeout))
	return b.c.request.Body.Read(p)
}

// Write implements [io.Writer].
func (b streamBodies) Write(p []byte) (int, error) {
	_ = b.c.control.SetWriteDeadline(time.Now().Add(writeTimeout))
	n, err := b.c.w.Write(p)
	if err == nil {
		err = b.c.control.Flush()
	}
	if err != nil {
		return n, fmt.Errorf("writing: %w", err)
	}
	return n, nil
}

func (c *serverStream) read() error {
	items := newItemReader(streamBodies{c})
	for {
		if err := c.awaitSpace(); err != nil {
			return err
		}
		item, err := items.next()
		if err != nil {
			return err
		}
		switch item.Kind {
		case itemRequest:
			c.receive(item.ID, item.Body)
		case itemPing:
			c.send(itemPong, item.ID)
		case itemCancel:
			c.mu.Lock()
			if cancel := c.running[item.ID]; cancel != nil {
				cancel()
			}
			c.mu.Unlock()
		}
	}
}

// awaitSpace blocks while the client does not read its responses.
func (c *serverStream) awaitSpace() error {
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

// receive starts to serve a request.
func (c *serverStream) receive(id uint64, body []byte) {
	s, size := c.server, len(body)
	r, timeout, err := decodeRequest(body)
	if err != nil {
		s.log.Debug("refused a request that this version does not support", "error", err)
		c.respond(id, true, &Response{Status: statusUnsupported})
		return
	}
	if r.Change == nil && r.Convo != "" && !r.sampled() {
		if resp, ok := s.cfg.Handler.TryEpoch(r.Convo, r.Caller); ok && s.serves(callerOf(c.request)) {
			c.respond(id, false, &resp)
			return
		}
	}
	ctx, cancel := context.WithTimeout(c.ctx, timeout)
	if !c.admit(id, size, cancel) {
		cancel()
		c.respond(id, r.Change != nil, &Response{Status: statusBusy})
		return
	}
	c.handlers.Go(func() {
		resp := s.handleFrom(ctx, callerOf(c.request), &r)
		cancel()
		s.release(size)
		c.respond(id, r.Change != nil, &resp)
	})
}

// admit counts a request as running, unless that would exceed a limit.
func (c *serverStream) admit(id uint64, size int, cancel context.CancelFunc) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.running) >= maxRunning || !c.server.reserve(size) {
		return false
	}
	c.running[id] = cancel
	return true
}

// respond queues the response to a request.
func (c *serverStream) respond(id uint64, change bool, r *Response) {
	c.server.metrics.served(change, r.Status)
	message := newResponseMessage(r)
	c.mu.Lock()
	delete(c.running, id)
	err := c.appendLocked(itemResponse, id, message)
	c.mu.Unlock()
	if err != nil {
		c.cancel(err) // closes the connection, so that the client does not wait for the response
		return
	}
	notify(c.wake)
}
