package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/internal/ctxwait"
	"catbird/persistence"
)

// Protocol is the ALPN protocol of calls between nodes.
const Protocol = "http/1.1"

const (
	// largeRequest is the size in bytes above which a call gets an HTTP request of its own.
	largeRequest = 64 << 10
	// maxPeers bounds the nodes that a client remembers.
	maxPeers = 4096
)

// ClientConfig configures a Client. Credentials and Logger are required.
type ClientConfig struct {
	Credentials *Credentials
	Logger      *slog.Logger
	Registerer  prometheus.Registerer // if nil, the metrics are not exported
	// Dial connects to host:port; nil uses TCP.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Client calls other nodes. Its methods are safe for concurrent use.
type Client struct {
	cfg     ClientConfig
	log     *slog.Logger
	metrics *clientMetrics

	// maxCalls and maxBytes limit the calls in progress to one node. Large calls have their own
	// maxBytes.
	maxCalls, maxBytes int64

	ctx        context.Context // canceled when Close aborts the calls in progress
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	calls      sync.WaitGroup

	mu     sync.RWMutex
	closed bool
	peers  map[target]*peer
}

// target identifies another node.
type target struct{ node, address string }

// NewClient returns a client without connections.
func NewClient(cfg ClientConfig) *Client {
	if cfg.Dial == nil {
		cfg.Dial = (&net.Dialer{}).DialContext
	}
	c := &Client{
		cfg: cfg, log: cfg.Logger.With("component", "peer"), metrics: newClientMetrics(cfg.Registerer),
		maxCalls: 4096, maxBytes: 256 << 20, peers: map[target]*peer{},
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Call sends r to the named node, whose internal port is at address (host:port),
// and waits for the response until ctx is done. See the package documentation for
// its errors.
func (c *Client) Call(ctx context.Context, node, address string, r Request) (Response, error) {
	start := time.Now()
	size := 0
	if r.Change != nil && r.Change.Command != nil {
		size = r.Change.Command.Size()
	}
	m := c.metrics.of(node)
	var resp Response
	p, err := c.acquire(target{node, address}, m)
	if err == nil {
		resp, err = p.call(ctx, &r, int64(size))
		c.calls.Done()
	}
	m.observe(r.Change != nil, resp.Status, err, time.Since(start))
	if err != nil {
		return Response{}, fmt.Errorf("calling node %s at %s: %w", node, address, err)
	}
	return resp, nil
}

// acquire returns the peer for t and counts a call in progress.
func (c *Client) acquire(t target, m *peerMetrics) (*peer, error) {
	c.mu.RLock()
	p, closed := c.peers[t], c.closed
	if p != nil && !closed {
		c.calls.Add(1)
	}
	c.mu.RUnlock()
	if p != nil && !closed {
		return p, nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, ErrClosed)
	}
	if p = c.peers[t]; p == nil {
		if len(c.peers) >= maxPeers {
			maps.DeleteFunc(c.peers, func(_ target, p *peer) bool { return p.unused() })
		}
		if len(c.peers) >= maxPeers {
			return nil, fmt.Errorf("%w: connected to %d nodes", ErrBusy, len(c.peers))
		}
		p = &peer{client: c, target: t, metrics: m}
		c.peers[t] = p
	}
	c.calls.Add(1)
	return p, nil
}

// Close refuses new calls, waits for those in progress until ctx is done, and fails
// the rest. It returns when all goroutines have exited, and may be called twice. If it aborts a
// call, it returns the error of ctx.
func (c *Client) Close(ctx context.Context) error {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	err := ctxwait.Group(ctx, &c.calls)
	c.cancel()
	c.calls.Wait()
	c.goroutines.Wait()
	if err != nil {
		return fmt.Errorf("closing the client of other nodes: %w", err)
	}
	return nil
}

// notReceived returns an error for a request that the other node has certainly
// not received.
func notReceived(cause error) error { return fmt.Errorf("%w: %w", ErrUnreachable, cause) }

// outcomeUnknown returns an error for a request that the other node may have
// received.
func outcomeUnknown(cause error) error {
	return fmt.Errorf("%w: %w", persistence.ErrOutcomeUnknown, cause)
}

// errNotSent means that the stream was closed before the request was written to it.
var errNotSent = errors.New("not sent")
