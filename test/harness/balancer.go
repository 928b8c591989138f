package harness

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"catbird/internal/ctxwait"
)

// readinessTimeout bounds one readiness probe.
const readinessTimeout = time.Second

// errNoNode is returned for requests while no node is ready.
var errNoNode = errors.New("no node is ready")

// Balancer is a load balancer in this process. It regularly probes whether nodes are ready
// and distributes requests to those that are, round-robin. It is an http.RoundTripper and
// does not retry. Its methods are safe for concurrent use.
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

// NewBalancer returns a load balancer that probes each node at this interval. The caller must
// close it.
func NewBalancer(every time.Duration) *Balancer {
	ctx, cancel := context.WithCancel(context.Background())
	b := &Balancer{base: &http.Transport{MaxIdleConnsPerHost: 64}, nodes: map[string]*target{}, stop: cancel}
	b.wg.Go(func() { b.watch(ctx, every) })
	return b
}

// Close stops the probes and closes idle connections.
func (b *Balancer) Close() {
	b.stop()
	b.wg.Wait()
	b.base.CloseIdleConnections()
}

// Set adds a node at the address host:port. It gets requests after a successful probe.
func (b *Balancer) Set(name, host string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.nodes[name] = &target{host: host}
}

// Remove removes a node, which gets no more requests.
func (b *Balancer) Remove(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.nodes, name)
}

// Await waits until name gets requests.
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

// Ready returns how many nodes get requests.
func (b *Balancer) Ready() (n int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, t := range b.nodes {
		if t.ready {
			n++
		}
	}
	return n
}

func (b *Balancer) watch(ctx context.Context, every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		b.mu.Lock()
		all := make([]*target, 0, len(b.nodes))
		for _, t := range b.nodes {
			all = append(all, t)
		}
		b.mu.Unlock()
		var wg sync.WaitGroup
		for _, t := range all {
			wg.Go(func() {
				ready := isReady(ctx, b.base, t.host)
				b.mu.Lock()
				t.ready = ready
				b.mu.Unlock()
			})
		}
		wg.Wait()
	}
}

// isReady reports whether the node at host is ready. Requests use rt.
func isReady(ctx context.Context, rt http.RoundTripper, host string) bool {
	ctx, cancel := context.WithTimeout(ctx, readinessTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+host+"/health/ready", nil)
	if err != nil {
		return false
	}
	res, err := rt.RoundTrip(req)
	if err != nil {
		return false
	}
	res.Body.Close()
	return res.StatusCode == http.StatusOK
}

// Next returns the host of the next node that is ready, "" if none is.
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

// RoundTrip sends the request to the next node that is ready.
func (b *Balancer) RoundTrip(req *http.Request) (*http.Response, error) {
	host := b.Next()
	if host == "" {
		return nil, errNoNode
	}
	r := req.Clone(req.Context())
	r.URL.Host, r.Host = host, host
	return b.base.RoundTrip(r)
}
