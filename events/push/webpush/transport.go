package webpush

import (
	"net"
	"net/http"
	"net/http/httptrace"
	"sync"
	"syscall"
	"time"
)

const (
	// poolRequests is below the 100 streams that HTTP/2 recommends as a minimum, so one connection serves them all.
	poolRequests = 64
	// pools have room for the first attempts and the retries of one host.
	pools = hostSlots * (totalSlots + retrySlots) / totalSlots / poolRequests
	// connectPatience limits a request's wait for its turn to connect. A host that is slow to connect, or that closes
	// each connection, therefore still gets concurrent requests.
	connectPatience = 2 * time.Second
)

// transport opens only the connections that it needs. An [http.Transport] alone opens one for each request that finds
// none free, and then closes nearly all of them if the host has HTTP/2. Here, each request takes the first pool in
// which its host has room, and a host's requests in a pool get their connections one at a time.
type transport struct {
	pools [pools]*http.Transport

	mu     sync.Mutex
	shares map[shareKey]*share // while they have requests
}

type shareKey struct {
	host string
	pool int
}

// share is the requests to one host in one pool.
type share struct {
	shareKey
	requests int
	turn     chan struct{} // has an element while a request gets its connection
}

// newTransport uses no proxy, because a proxy would connect to any address. Unlike an http.Client, a
// transport follows no redirects, and keeps the URL out of its errors.
func newTransport(control func(network, address string, c syscall.RawConn) error) *transport {
	t := &transport{shares: map[shareKey]*share{}}
	for i := range t.pools {
		t.pools[i] = &http.Transport{
			DialContext:       (&net.Dialer{Timeout: requestTimeout, Control: control}).DialContext,
			ForceAttemptHTTP2: true, HTTP2: &http.HTTP2Config{SendPingTimeout: time.Minute},
			TLSHandshakeTimeout: requestTimeout, MaxResponseHeaderBytes: 32 << 10, DisableCompression: true,
			MaxIdleConns: 2 * poolRequests, MaxIdleConnsPerHost: poolRequests, IdleConnTimeout: 90 * time.Second,
		}
	}
	return t
}

// RoundTrip implements [http.RoundTripper].
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	s := t.join(req.URL.Host)
	defer t.leave(s)
	select {
	case s.turn <- struct{}{}:
		endTurn := sync.OnceFunc(func() { <-s.turn })
		defer endTurn()
		req = req.WithContext(httptrace.WithClientTrace(req.Context(), &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { endTurn() }}))
	case <-time.After(connectPatience):
	case <-req.Context().Done():
	}
	return t.pools[s.pool].RoundTrip(req)
}

func (t *transport) join(host string) *share {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key := (shareKey{host: host}); ; key.pool++ {
		s := t.shares[key]
		if s == nil {
			s = &share{shareKey: key, turn: make(chan struct{}, 1)}
			t.shares[key] = s
		}
		if s.requests < poolRequests || key.pool == pools-1 {
			s.requests++
			return s
		}
	}
}

func (t *transport) leave(s *share) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if s.requests--; s.requests == 0 {
		delete(t.shares, s.shareKey)
	}
}

// CloseIdleConnections is like that of [http.Transport].
func (t *transport) CloseIdleConnections() {
	for _, pool := range t.pools {
		pool.CloseIdleConnections()
	}
}
