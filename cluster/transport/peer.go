package transport

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	dialTimeout = time.Second // includes the handshake
	minBackoff  = 50 * time.Millisecond
	maxBackoff  = time.Second
	// maxAttempts is how many connections a request may try. It moves on to the next one only if it
	// was never written.
	maxAttempts = 3
)

// peer is another node as a client sees it: a connection that is opened on demand, with backoff
// after failed attempts.
type peer struct {
	client *Client
	target
	metrics *peerMetrics
	calls   atomic.Int64 // in progress
	bytes   atomic.Int64 // of their requests

	mu      sync.Mutex
	conn    *conn // for new calls; may be nil
	dialing *dial // the attempt in progress, or nil
	backoff time.Duration
	retryAt time.Time
	failure error // of the last dial, until retryAt
}

// dial is an attempt to connect. conn and err are set when done is closed.
type dial struct {
	done chan struct{}
	conn *conn
	err  error
}

// call sends r over the connection and waits for the response. size is the
// approximate size of the request in bytes.
func (p *peer) call(ctx context.Context, r *Request, size int64) (Response, error) {
	calls, bytes := p.calls.Add(1), p.bytes.Add(size)
	defer func() {
		p.calls.Add(-1)
		p.bytes.Add(-size)
	}()
	if calls > p.client.maxCalls || calls > 1 && bytes > p.client.maxBytes {
		return Response{}, fmt.Errorf("%w: %d calls with %d bytes in progress", ErrBusy, calls-1, bytes-size)
	}
	err := errNotSent
	for attempt := 0; attempt < maxAttempts && errors.Is(err, errNotSent); attempt++ {
		var c *conn
		if c, err = p.connect(ctx); err != nil {
			return Response{}, notReceived(err)
		}
		var resp Response
		if resp, err = c.call(ctx, r); err == nil {
			return resp, nil
		}
	}
	return Response{}, err
}

// connect returns the connection, opening it if there is none. It fails immediately during the
// backoff after a failed attempt.
func (p *peer) connect(ctx context.Context) (*conn, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	p.mu.Lock()
	c, d := p.conn, p.dialing
	if c == nil && d == nil {
		if time.Now().Before(p.retryAt) {
			defer p.mu.Unlock()
			return nil, p.failure
		}
		d = &dial{done: make(chan struct{})}
		p.dialing = d
		p.client.goroutines.Go(func() { p.dial(d) })
	}
	p.mu.Unlock()
	if c != nil {
		return c, nil
	}
	select {
	case <-d.done:
		return d.conn, d.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (p *peer) dial(d *dial) {
	defer close(d.done)
	ctx, cancel := context.WithTimeout(p.client.ctx, dialTimeout)
	defer cancel()
	d.conn, d.err = p.open(ctx)
	p.metrics.connected(d.err)
	log := p.client.log.With("peer", p.node, "address", p.address)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialing = nil
	if d.err == nil {
		p.conn, p.backoff = d.conn, 0
		p.client.goroutines.Go(d.conn.run)
		log.Info("connected to node", "large", p.large)
		return
	}
	if p.backoff == 0 {
		log.Warn("cannot connect to node", "error", d.err)
	}
	p.backoff = min(max(2*p.backoff, minBackoff), maxBackoff)
	p.failure, p.retryAt = d.err, time.Now().Add(p.backoff/2+rand.N(p.backoff/2))
}

// open connects and waits until the server is ready.
func (p *peer) open(ctx context.Context) (*conn, error) {
	raw, err := p.client.cfg.Dial(ctx, "tcp", p.address)
	if err != nil {
		return nil, err
	}
	t, err := p.client.cfg.Credentials.Handshake(ctx, raw, p.node, Protocol)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { _ = raw.Close() }) // interrupts the read below
	frames := newFrameReader(t)
	kind, _, size, err := frames.header()
	if err == nil {
		err = frames.skip(size)
	}
	switch {
	case !stop():
		return nil, context.Cause(ctx)
	case err == nil && kind == frameReady:
		return newConn(p, t, frames), nil
	case err == nil:
		err = fmt.Errorf("%w: frame of kind %d", errMalformed, kind)
	}
	_ = raw.Close()
	return nil, fmt.Errorf("connection refused by the node: %w", err)
}

// drop makes new calls use a connection other than c.
func (p *peer) drop(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn == c {
		p.conn = nil
	}
}

// unused reports whether the peer has neither calls nor a connection.
func (p *peer) unused() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls.Load() == 0 && p.conn == nil && p.dialing == nil
}
