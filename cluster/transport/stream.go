package transport

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fxamacker/cbor/v2"
)

const (
	// pingInterval is how often a stream is checked, and how long a node may send
	// nothing while calls wait before it receives a ping.
	pingInterval = 250 * time.Millisecond
	// pingTimeout is how long the node may take to respond to the ping.
	pingTimeout = time.Second
	// idleTimeout is how long a stream without calls is kept.
	idleTimeout = 90 * time.Second
	// writeBufferSize holds the largest chunk that net/http writes, so that it takes one write.
	writeBufferSize = 33 << 10
)

// Reasons for closing a stream.
var (
	errUnresponsive = errors.New("node does not respond")
	errUnneeded     = errors.New("connection not needed any more")
)

// stream is the client's end of a long-lived HTTP request that carries many calls. Its queue is the
// body of that request.
type stream struct {
	itemQueue
	peer    *peer
	conn    *tls.Conn
	items   *itemReader     // the body of the response
	missing features        // what the node does not support
	large   *http.Transport // for large calls
	used    chan struct{}   // signaled by each call
	active  atomic.Bool     // the node has made progress since the last check

	// ctx is canceled, with the reason, when the stream is closed.
	ctx    context.Context //nolint:containedctx // it is the lifetime of the stream, not of one call
	cancel context.CancelCauseFunc

	// Guarded by the queue's mu.
	calls    map[uint64]*call
	lastID   uint64
	closed   bool
	draining bool // accepts no more calls, and closes after the last response
}

// call is a request awaiting its response.
type call struct {
	offset int64 // of the request in the stream; -1 for a large one
	result chan result
}

type result struct {
	response Response
	err      error
}

// abortingConn is a TLS connection that closes without a last message, which could block.
type abortingConn struct {
	*tls.Conn
	closed func()
}

// Close implements [net.Conn].
func (c *abortingConn) Close() error {
	c.closed()
	return c.NetConn().Close()
}

// open connects, and returns when the node has accepted the stream. Until then, no call is sent.
func (p *peer) open(ctx context.Context) (*stream, error) {
	t, err := p.handshake(ctx)
	if err != nil {
		return nil, err
	}
	s := &stream{peer: p, conn: t, used: make(chan struct{}, 1), calls: map[uint64]*call{}}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.itemQueue, s.large = newItemQueue(s.ctx.Done()), newLargeTransport(s)
	stop := context.AfterFunc(ctx, func() { _ = t.NetConn().Close() }) // interrupts request
	err = s.request()
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		s.cancel(err)
		_ = t.NetConn().Close()
		return nil, fmt.Errorf("connection refused by the node: %w", err)
	}
	return s, nil
}

// request begins the HTTP request and waits for the header of the response.
func (s *stream) request() error {
	// If the connection fails, RoundTrip waits for the body's Read to return.
	var opened atomic.Bool
	defer opened.Store(true)
	conn := &abortingConn{s.conn, func() {
		if !opened.Load() {
			s.cancel(net.ErrClosed)
		}
	}}
	transport := &http.Transport{
		DialTLSContext:    func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives: true, DisableCompression: true, WriteBufferSize: writeBufferSize,
	}
	req, err := s.peer.newPost(context.Background(), streamPath, sequenceType, &s.itemQueue, -1)
	if err != nil {
		return err
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	context.AfterFunc(s.ctx, func() { _ = resp.Body.Close() })
	s.items, s.missing = newItemReader(resp.Body), supported.without(resp.Header.Get(featuresHeader))
	return checkStatus(resp)
}

// run serves the stream until it is closed.
func (s *stream) run() {
	var reader sync.WaitGroup
	reader.Go(func() { s.closeWithError(s.read()) })
	s.monitor()
	reader.Wait()
}

// buffers holds buffers for encoding requests.
var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// call sends r and waits for the response. It returns errNotSent if another
// stream should be tried.
func (s *stream) call(ctx context.Context, r *Request) (Response, error) {
	if err := s.missing.checkUnused(r); err != nil {
		return Response{}, notReceived(err)
	}
	var timeout time.Duration
	if deadline, ok := ctx.Deadline(); ok {
		timeout = max(time.Until(deadline), time.Microsecond)
	}
	message := buffers.Get().(*bytes.Buffer)
	if err := encoding.MarshalToBuffer(newRequestMessage(r, timeout), message); err != nil {
		return Response{}, notReceived(fmt.Errorf("encoding a message: %w", err))
	}
	if message.Len() > largeRequest {
		return s.callLarge(ctx, message.Bytes())
	}
	id, call, err := s.begin(message.Bytes())
	message.Reset()
	buffers.Put(message)
	if err != nil {
		return Response{}, notReceived(err)
	}
	notify(s.wake)

	select {
	case r := <-call.result:
		return r.response, r.err
	case <-ctx.Done():
	}
	if s.remove(id) == nil { // the result has arrived meanwhile
		r := <-call.result
		return r.response, r.err
	}
	s.send(itemCancel, id)
	return Response{}, outcomeUnknown(context.Cause(ctx))
}

// begin registers a call and queues its request. message is nil for a large call.
func (s *stream) begin(message cbor.RawMessage) (uint64, *call, error) {
	c := &call{offset: -1, result: make(chan result, 1)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining || s.ctx.Err() != nil {
		return 0, nil, errNotSent
	}
	s.lastID++
	if message != nil {
		c.offset = s.taken + int64(s.out.Len())
		if err := s.appendLocked(itemRequest, s.lastID, message); err != nil {
			return 0, nil, err
		}
	}
	s.calls[s.lastID] = c
	notify(s.used)
	return s.lastID, c, nil
}

// remove removes and returns the call with that id, or nil if the call has finished. It closes a
// draining stream after its last call.
func (s *stream) remove(id uint64) *call {
	s.mu.Lock()
	call := s.calls[id]
	delete(s.calls, id)
	last := s.draining && len(s.calls) == 0
	s.mu.Unlock()
	if last {
		s.closeWithError(errUnneeded)
	}
	return call
}

func (s *stream) read() error {
	for {
		item, err := s.items.next()
		if err != nil {
			return err
		}
		s.active.Store(true)
		s.peer.metrics.received.Add(float64(len(item.Body)))
		switch item.Kind {
		case itemResponse:
			r, err := decodeResponse(item.Body)
			if err != nil {
				return err
			}
			if call := s.remove(item.ID); call != nil {
				call.result <- newResult(r)
			}
		case itemGoAway:
			s.drain()
		}
	}
}

func newResult(r Response) result {
	switch r.Status {
	case statusBusy:
		return result{err: ErrBusy}
	case statusUnsupported:
		return result{err: notReceived(ErrUnsupported)}
	default:
		return result{response: r}
	}
}

// drain stops new calls on the stream and closes it after the last response.
func (s *stream) drain() {
	s.peer.drop(s)
	s.mu.Lock()
	s.draining = true
	unused := len(s.calls) == 0
	s.mu.Unlock()
	if unused {
		s.closeWithError(errUnneeded)
	}
}

// monitor checks at every pingInterval whether the node still responds, as long as
// the stream is used. It counts intervals instead of reading the clock:
// after a process was suspended, the clock would suggest that its peers did not respond.
func (s *stream) monitor() {
	ticker := time.NewTicker(pingInterval)
	defer ticker.Stop()
	var silent int
	var lastID uint64
	var written, unsent int64
	for {
		select {
		case <-ticker.C:
		case <-s.peer.client.ctx.Done():
			s.closeWithError(ErrClosed)
			continue
		case <-s.done:
			s.peer.metrics.queued.Sub(float64(unsent))
			s.mu.Lock()
			s.peer.metrics.sent.Add(float64(s.taken - written))
			s.mu.Unlock()
			return
		}
		s.mu.Lock()
		waiting, used := len(s.calls), s.lastID != lastID
		lastID = s.lastID
		n := s.unsentLocked()
		total := s.taken
		s.mu.Unlock()
		s.peer.metrics.queued.Add(float64(n - unsent))
		s.peer.metrics.sent.Add(float64(total - written))
		alive := s.active.Swap(false)
		unsent, written = n, total

		silent++
		if alive || waiting == 0 {
			silent = 0
		}
		switch {
		case silent == 1:
			s.send(itemPing, 0)
		case silent > 1+int(pingTimeout/pingInterval):
			s.closeWithError(errUnresponsive)
		case waiting == 0 && !used:
			ticker.Stop()
			s.awaitCall()
			ticker.Reset(pingInterval)
		}
	}
}

// awaitCall waits until the stream is used again or must be closed. It closes the stream after idleTimeout.
func (s *stream) awaitCall() {
	select {
	case <-s.used:
	case <-s.done:
	case <-s.peer.client.ctx.Done():
	case <-time.After(idleTimeout):
		s.drain()
	}
}

// unsentLocked returns how many requests are waiting to be written.
func (s *stream) unsentLocked() (n int64) {
	for _, call := range s.calls {
		if call.offset >= s.taken {
			n++
		}
	}
	return n
}

// closeWithError closes the stream. Calls that were sent have an unknown outcome; the
// others may try another stream.
func (s *stream) closeWithError(err error) {
	s.peer.drop(s)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cancel(err)
	if s.closed {
		return
	}
	s.closed = true
	_ = s.conn.NetConn().Close() // without a last message, which could block
	if !errors.Is(err, errUnneeded) && !errors.Is(err, ErrClosed) {
		s.peer.client.log.Info("lost connection to node", "peer", s.peer.node, "address", s.peer.address, "calls", len(s.calls), "error", err)
	}
	for id, call := range s.calls {
		delete(s.calls, id)
		if call.offset >= s.taken {
			call.result <- result{err: notReceived(errors.Join(errNotSent, err))}
		} else {
			call.result <- result{err: outcomeUnknown(err)}
		}
	}
}
