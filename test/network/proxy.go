package network

import (
	"bytes"
	"context"
	"net"
	"net/url"
	"sync"
	"testing"
	"time"
)

// Proxy is a TCP proxy whose connections can be delayed, blocked and broken. At first it
// forwards everything. Its methods are safe for concurrent use.
type Proxy struct {
	l  net.Listener
	wg sync.WaitGroup

	mu            sync.Mutex
	target        string
	links         map[*link]bool
	cut           bool
	requestDelay  time.Duration
	responseDelay time.Duration
	requests      gate
	responses     gate
	dropAfter     []byte // see DropResponse
	hold          *hold
	closed        chan struct{}
	closing       sync.Once
}

// gate is a closed channel while data may pass. Otherwise data waits until it is closed.
type gate chan struct{}

func openGate() gate {
	g := make(gate)
	close(g)
	return g
}

// shut returns a gate that blocks data. It returns g if g already blocks.
func (g gate) shut() gate {
	select {
	case <-g:
		return make(gate)
	default:
		return g
	}
}

// open lets data pass.
func (g gate) open() {
	select {
	case <-g:
	default:
		close(g)
	}
}

// hold blocks the rest of the data that one client sends; see HoldAfter.
type hold struct {
	after   []byte
	link    *link         // the client's connection; nil until a request contains after
	reached chan struct{} // closed when data is blocked
	signal  sync.Once     // closes reached
	gate    gate
}

type link struct {
	client, server net.Conn
	dropResponse   bool // guarded by Proxy.mu
}

func (l *link) close() {
	l.client.Close()
	l.server.Close()
}

// NewProxy starts a proxy to target, host:port. The test's cleanup closes it.
func NewProxy(t testing.TB, target string) *Proxy {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatalf("start a proxy: %v", err)
	}
	p := OpenProxy(l, target)
	t.Cleanup(p.Close)
	return p
}

// OpenProxy starts a proxy from l to target, host:port. The caller must close it, which also
// closes l.
func OpenProxy(l net.Listener, target string) *Proxy {
	p := &Proxy{target: target, l: l, links: map[*link]bool{}, requests: openGate(), responses: openGate(), closed: make(chan struct{})}
	p.wg.Go(p.accept)
	return p
}

// ProxyURL starts a proxy to the server at rawURL, and returns rawURL with the address of the
// proxy.
func ProxyURL(t testing.TB, rawURL string) (*Proxy, string) {
	t.Helper()
	u, err := url.Parse(rawURL)
	if err != nil {
		t.Fatalf("start a proxy: %v", err)
	}
	p := NewProxy(t, u.Host)
	u.Host = p.Addr()
	return p, u.String()
}

// Addr returns the address that the proxy listens on.
func (p *Proxy) Addr() string { return p.l.Addr().String() }

// MoveTo sends new connections to target, host:port, like the address of a managed service after a
// failover. Open connections keep their server.
func (p *Proxy) MoveTo(target string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.target = target
}

// Cut breaks all connections and refuses new ones, until Restore.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cut = true
	for l := range p.links {
		l.close()
	}
}

// Break breaks all connections. New ones succeed.
func (p *Proxy) Break() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for l := range p.links {
		l.close()
	}
}

// Stall blocks data in both directions until Restore. Connections stay open.
func (p *Proxy) Stall() {
	p.StallRequests()
	p.StallResponses()
}

// StallRequests blocks data from clients until Restore.
func (p *Proxy) StallRequests() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requests = p.requests.shut()
}

// StallResponses blocks data from the server until Restore. The server still receives requests.
func (p *Proxy) StallResponses() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.responses = p.responses.shut()
}

// Delay delays data in both directions by d until Restore.
func (p *Proxy) Delay(d time.Duration) {
	p.DelayRequests(d)
	p.DelayResponses(d)
}

// DelayRequests delays data from clients by d until Restore.
func (p *Proxy) DelayRequests(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.requestDelay = d
}

// DelayResponses delays data from the server by d until Restore.
func (p *Proxy) DelayResponses(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.responseDelay = d
}

// DropResponse forwards the next request that contains text, and then breaks the connection
// instead of forwarding the response. It does so once.
func (p *Proxy) DropResponse(text string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.dropAfter = []byte(text)
}

// HoldAfter forwards the next request that contains text, and then blocks further data of the same
// client until Restore. The server therefore receives the beginning of a long request and waits for
// the rest. The returned channel is closed when data is blocked.
func (p *Proxy) HoldAfter(text string) <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hold = &hold{after: []byte(text), reached: make(chan struct{}), gate: make(gate)}
	return p.hold.reached
}

// Restore ends all faults.
func (p *Proxy) Restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.hold != nil {
		p.hold.gate.open()
		p.hold = nil
	}
	p.cut, p.requestDelay, p.responseDelay, p.dropAfter = false, 0, 0, nil
	p.requests.open()
	p.responses.open()
}

// Close breaks all connections and stops the proxy. It can be called more than once.
func (p *Proxy) Close() {
	p.closing.Do(func() { close(p.closed) })
	p.l.Close()
	p.Cut()
	p.wg.Wait()
}

func (p *Proxy) accept() {
	for {
		client, err := p.l.Accept()
		if err != nil {
			return
		}
		p.wg.Go(func() { p.serve(client) })
	}
}

func (p *Proxy) serve(client net.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	p.mu.Lock()
	target := p.target
	p.mu.Unlock()
	server, err := (&net.Dialer{}).DialContext(ctx, "tcp", target)
	if err != nil {
		client.Close()
		return
	}
	l := &link{client: client, server: server}
	p.mu.Lock()
	if p.cut {
		l.close()
	}
	p.links[l] = true
	p.mu.Unlock()
	var wg sync.WaitGroup
	wg.Go(func() { p.copy(l, server, client, true) })
	wg.Go(func() { p.copy(l, client, server, false) })
	wg.Wait()
	p.mu.Lock()
	delete(p.links, l)
	p.mu.Unlock()
}

func (p *Proxy) copy(l *link, dst, src net.Conn, request bool) {
	defer l.close()
	buf := make([]byte, 64<<10)
	for {
		n, err := src.Read(buf)
		if n > 0 && p.pass(l, buf[:n], request) {
			if _, werr := dst.Write(buf[:n]); werr != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}

// pass waits until data may pass. It returns false if the data is to be dropped.
func (p *Proxy) pass(l *link, b []byte, request bool) bool {
	p.mu.Lock()
	if request && len(p.dropAfter) > 0 && bytes.Contains(b, p.dropAfter) {
		l.dropResponse, p.dropAfter = true, nil
	}
	drop, gate, delay := l.dropResponse, p.responses, p.responseDelay
	if request {
		gate, delay = p.requests, p.requestDelay
		if h := p.hold; h != nil && h.link == l {
			gate = h.gate
			h.signal.Do(func() { close(h.reached) })
		} else if h != nil && h.link == nil && bytes.Contains(b, h.after) {
			h.link = l
		}
	}
	p.mu.Unlock()
	if drop && !request {
		l.close()
		return false
	}
	if delay > 0 {
		select {
		case <-time.After(delay):
		case <-p.closed:
		}
	}
	select {
	case <-gate:
	case <-p.closed:
	}
	return true
}
