package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

const (
	dialTimeout = time.Second // includes the handshake
	minBackoff  = 50 * time.Millisecond
	maxBackoff  = time.Second
	// maxAttempts is how many streams a request may try. It moves on to the next one only if it
	// was never written.
	maxAttempts = 3
)

// peer is another node as a client sees it: a stream that is opened on demand, with backoff
// after failed attempts.
type peer struct {
	client *Client
	target
	metrics *peerMetrics
	calls   atomic.Int64 // in progress
	// smallBytes and largeBytes are the sizes of their requests.
	smallBytes, largeBytes atomic.Int64

	mu      sync.Mutex
	stream  *stream // for new calls; may be nil
	dialing *dial   // the attempt in progress, or nil
	backoff time.Duration
	retryAt time.Time
	failure error // of the last dial, until retryAt
}

// dial is an attempt to connect. stream and err are set when done is closed.
type dial struct {
	done   chan struct{}
	stream *stream
	err    error
}

// call sends r to the node and waits for the response. size is the
// approximate size of the request in bytes.
func (p *peer) call(ctx context.Context, r *Request, size int64) (Response, error) {
	total := &p.smallBytes
	if size > largeRequest {
		total = &p.largeBytes
	}
	calls, bytes := p.calls.Add(1), total.Add(size)
	defer func() {
		p.calls.Add(-1)
		total.Add(-size)
	}()
	if calls > p.client.maxCalls || bytes > size && bytes > p.client.maxBytes {
		return Response{}, fmt.Errorf("%w: %d calls with %d bytes in progress", ErrBusy, calls-1, bytes-size)
	}
	err := errNotSent
	for attempt := 0; attempt < maxAttempts && errors.Is(err, errNotSent); attempt++ {
		var c *stream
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

// connect returns the stream, opening it if there is none. It fails immediately during the
// backoff after a failed attempt.
func (p *peer) connect(ctx context.Context) (*stream, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	p.mu.Lock()
	c, d := p.stream, p.dialing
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
		return d.stream, d.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (p *peer) dial(d *dial) {
	defer close(d.done)
	ctx, cancel := context.WithTimeout(p.client.ctx, dialTimeout)
	defer cancel()
	d.stream, d.err = p.open(ctx)
	p.metrics.connected(d.err)
	log := p.client.log.With("peer", p.node, "address", p.address)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dialing = nil
	if d.err == nil {
		p.stream, p.backoff = d.stream, 0
		p.client.goroutines.Go(d.stream.run)
		log.Info("connected to node", "large", false)
		return
	}
	if p.backoff == 0 {
		log.Warn("cannot connect to node", "error", d.err)
	}
	p.backoff = min(max(2*p.backoff, minBackoff), maxBackoff)
	p.failure, p.retryAt = d.err, time.Now().Add(p.backoff/2+rand.N(p.backoff/2))
}

// handshake connects to the node and verifies its name.
func (p *peer) handshake(ctx context.Context) (*tls.Conn, error) {
	raw, err := p.client.cfg.Dial(ctx, "tcp", p.address)
	if err != nil {
		return nil, err
	}
	return p.client.cfg.Credentials.Handshake(ctx, raw, p.node, Protocol)
}

// newPost returns a request to the node. size is -1 for a body of unknown length.
func (p *peer) newPost(ctx context.Context, path, contentType string, body io.Reader, size int) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+serverName+path, body)
	if err != nil {
		return nil, err
	}
	req.ContentLength = int64(size)
	req.Header.Set("Content-Type", contentType)
	return req, nil
}

// errRefused means that the node has refused an HTTP request without acting on its body.
var errRefused = errors.New("refused by the node")

func checkStatus(resp *http.Response) error {
	switch resp.StatusCode {
	case http.StatusOK:
		return nil
	case http.StatusServiceUnavailable, http.StatusBadRequest, http.StatusNotFound:
		return fmt.Errorf("%w: %s", errRefused, resp.Status)
	default:
		return fmt.Errorf("unexpected response: %s", resp.Status)
	}
}

// drop makes new calls use a stream other than c.
func (p *peer) drop(c *stream) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.stream == c {
		p.stream = nil
	}
}

// unused reports whether the peer has neither calls nor a stream.
func (p *peer) unused() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.calls.Load() == 0 && p.stream == nil && p.dialing == nil
}
