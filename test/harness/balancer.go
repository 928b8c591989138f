package harness

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
)

// readinessTimeout bounds one probe of a [Balancer], as in the Helm chart. A ready node takes more
// than one second to respond while all its connections to the database are in use.
const readinessTimeout = 2 * time.Second

// ErrNotReady means that a node has responded that it is not ready.
var ErrNotReady = errors.New("not ready")

// errNoNode is returned for requests while no node is ready.
var errNoNode = errors.New("no node is ready")

// Balancer is an in-process load balancer. It probes the readiness of nodes and distributes
// requests round-robin among the ready ones, unless a request names a ready node as the owner. It is
// an http.RoundTripper and does not retry. Its methods are safe for concurrent use.
type Balancer struct {
	base  *http.Transport
	mu    sync.Mutex
	nodes map[string]*target
	next  atomic.Uint64
	stop  context.CancelFunc
	wg    sync.WaitGroup
}

type target struct {
	host  string
	ready bool
}

// NewBalancer returns a load balancer that probes each node once per interval. The caller must
// close it.
func NewBalancer(interval time.Duration) *Balancer {
	ctx, cancel := context.WithCancel(context.Background())
	b := &Balancer{base: &http.Transport{MaxIdleConnsPerHost: 64}, nodes: map[string]*target{}, stop: cancel}
	b.wg.Go(func() { b.probeLoop(ctx, interval) })
	return b
}

// Close stops the probes and closes idle connections.
func (b *Balancer) Close() {
	b.stop()
	b.wg.Wait()
	b.base.CloseIdleConnections()
}

// Set adds a node at the address host:port. It receives requests after a successful probe.
func (b *Balancer) Set(name, host string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes[name] = &target{host: host}
}

// Remove stops sending probes and requests to a node.
func (b *Balancer) Remove(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.nodes, name)
}

// Await waits until the named node has passed a readiness probe.
func (b *Balancer) Await(ctx context.Context, name string) error {
	for {
		b.mu.Lock()
		t := b.nodes[name]
		ready := t != nil && t.ready
		b.mu.Unlock()
		if ready {
			return nil
		}
		if !ctxwait.Sleep(ctx, 10*time.Millisecond) {
			return fmt.Errorf("node %s is not ready: %w", name, ctx.Err())
		}
	}
}

// ReadyCount returns the number of ready nodes.
func (b *Balancer) ReadyCount() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.nodes {
		if t.ready {
			n++
		}
	}
	return n
}

func (b *Balancer) probeLoop(ctx context.Context, interval time.Duration) {
	tick := time.NewTicker(interval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		b.mu.Lock()
		all := slices.Collect(maps.Values(b.nodes))
		b.mu.Unlock()
		var wg sync.WaitGroup
		for _, t := range all {
			wg.Go(func() {
				ready := checkReady(ctx, b.base, t.host, readinessTimeout) == nil
				b.mu.Lock()
				t.ready = ready
				b.mu.Unlock()
			})
		}
		wg.Wait()
	}
}

// checkReady sends a readiness probe to host through rt, and returns nil if it succeeded.
func checkReady(ctx context.Context, rt http.RoundTripper, host string, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+"/health/ready", nil)
	if err != nil {
		return err
	}
	res, err := rt.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("readiness probe: %w", err)
	}
	defer res.Body.Close()
	checks, _ := io.ReadAll(res.Body) // the status decides
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("%w: %d %s", ErrNotReady, res.StatusCode, bytes.TrimSpace(checks))
	}
	return nil
}

// Next returns the address of the next ready node, or "" if there is none.
func (b *Balancer) Next() string {
	b.mu.Lock()
	hosts := make([]string, 0, len(b.nodes))
	for _, t := range b.nodes {
		if t.ready {
			hosts = append(hosts, t.host)
		}
	}
	b.mu.Unlock()
	slices.Sort(hosts) // maps are not ordered
	if len(hosts) == 0 {
		return ""
	}
	return hosts[b.next.Add(1)%uint64(len(hosts))]
}

// choose returns the address of the named node if it is ready, and otherwise that of the next one.
func (b *Balancer) choose(name string) string {
	b.mu.Lock()
	t := b.nodes[name]
	ready := t != nil && t.ready
	b.mu.Unlock()
	if ready {
		return t.host
	}
	return b.Next()
}

// RoundTrip sends the request to a node that is ready.
func (b *Balancer) RoundTrip(req *http.Request) (*http.Response, error) {
	host := b.choose(req.Header.Get(catbird.HeaderOwner))
	if host == "" {
		return nil, errNoNode
	}
	r := req.Clone(req.Context())
	r.URL.Host, r.Host = host, host
	return b.base.RoundTrip(r)
}
