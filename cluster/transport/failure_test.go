package transport

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/network"
)

// requestLog records which changes a handler has received.
type requestLog struct{ seen sync.Map }

func (l *requestLog) handler() *fakeHandler {
	return &fakeHandler{serve: func(_ context.Context, r Request) Response {
		l.seen.Store(r.Change.ID, true)
		return served(r)
	}}
}

func (l *requestLog) has(id string) bool {
	_, ok := l.seen.Load(id)
	return ok
}

// Whatever happens to the connection, a change whose call failed with
// ErrUnreachable or ErrBusy has never reached the handler.
func TestUnreachableMeansNotReceived(t *testing.T) {
	var l requestLog
	n := startNode(t, l.handler(), nil)
	p := network.NewProxy(t, n.address)
	c := newTestClient(t, nil)
	c.maxCalls = 30

	const breaks = 10 // of all connections, each after 50 responses
	var certain, unknown, answered atomic.Int64
	ctx, stop := context.WithCancel(testContext(t))
	defer stop()
	var refused sync.Map
	var callers sync.WaitGroup
	for worker := range 50 {
		callers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				id := strconv.Itoa(worker) + "-" + strconv.Itoa(i)
				size := 200
				if i%50 == 25 {
					size = 2 * largeRequest
				}
				attempt, cancel := context.WithTimeout(context.Background(), time.Duration(1+rand.IntN(100))*time.Millisecond)
				_, err := c.Call(attempt, "b", p.Addr(), newSendRequest(id, size))
				if err != nil {
					<-attempt.Done() // rather than call in a tight loop
				}
				cancel()
				switch {
				case err == nil:
					if n := answered.Add(1); n == breaks*50 {
						stop()
					} else if n%50 == 0 {
						p.Break()
					}
					if !l.has(id) {
						t.Errorf("change %s: answered, but never served", id)
					}
				case errors.Is(err, ErrUnreachable), errors.Is(err, ErrBusy):
					certain.Add(1)
					refused.Store(id, err)
				case errors.Is(err, persistence.ErrOutcomeUnknown):
					unknown.Add(1)
				default:
					t.Errorf("change %s: unexpected error %v", id, err)
				}
			}
		})
	}
	callers.Wait()
	n.kill() // waits for all handlers
	refused.Range(func(id, err any) bool {
		if l.has(id.(string)) {
			t.Errorf("change %v was served, but its caller received %v", id, err)
		}
		return true
	})
	if certain.Load() == 0 || unknown.Load() == 0 || answered.Load() == 0 {
		t.Errorf("not every outcome occurred: %d unreachable or busy, %d unknown, %d answered", certain.Load(), unknown.Load(), answered.Load())
	}
}

func TestNodeKilledWhileItServes(t *testing.T) {
	begun := make(chan struct{})
	n := startNode(t, &fakeHandler{serve: func(ctx context.Context, r Request) Response {
		begun <- struct{}{}
		<-ctx.Done()
		return served(r)
	}}, nil)
	c := newTestClient(t, nil)
	result := make(chan error, 1)
	go func() {
		_, err := c.Call(testContext(t), "b", n.address, newSendRequest("1", 1))
		result <- err
	}()
	<-begun
	n.kill()
	if err := <-result; !errors.Is(err, persistence.ErrOutcomeUnknown) {
		t.Errorf("the change in progress: %v, want %v", err, persistence.ErrOutcomeUnknown)
	}
	for range 3 { // the first detects the failure, and the others fail immediately
		if _, err := c.Call(testContext(t), "b", n.address, newSendRequest("2", 1)); !errors.Is(err, ErrUnreachable) {
			t.Errorf("the next change: %v, want %v", err, ErrUnreachable)
		}
	}
}

// gatedConn blocks writes beyond a given number of bytes until gate is closed.
type gatedConn struct {
	net.Conn
	after   int
	blocked chan struct{} // of size 1
	gate    chan struct{}
}

func (c *gatedConn) Write(b []byte) (int, error) {
	if c.after -= len(b); c.after < 0 {
		notify(c.blocked)
		<-c.gate
	}
	return c.Conn.Write(b)
}

// A request that was never written to a broken connection takes the next one.
func TestUnsentRequestsUseTheNextConnection(t *testing.T) {
	var l requestLog
	n := startNode(t, l.handler(), nil)
	first := &gatedConn{after: 20_000, blocked: make(chan struct{}, 1), gate: make(chan struct{})}
	c := newTestClient(t, func(cfg *ClientConfig) {
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if first.Conn != nil || err != nil {
				return conn, err
			}
			first.Conn = conn
			return first, nil
		}
	})
	call := func(id string, size int) chan error {
		result := make(chan error, 1)
		go func() {
			_, err := c.Call(testContext(t), "b", n.address, newSendRequest(id, size))
			result <- err
		}()
		return result
	}
	sent := call("sent", 30_000)
	<-first.blocked
	waiting := call("waiting", 1)
	p := c.peers[target{"b", n.address}]
	for unsent := int64(0); unsent == 0; { // until it waits behind the write
		p.stream.mu.Lock()
		unsent = p.stream.unsentLocked()
		p.stream.mu.Unlock()
	}
	_ = first.Conn.Close()
	close(first.gate)
	if err := <-sent; !errors.Is(err, persistence.ErrOutcomeUnknown) {
		t.Errorf("the request being written: %v, want %v", err, persistence.ErrOutcomeUnknown)
	}
	if err := <-waiting; err != nil || !l.has("waiting") {
		t.Errorf("the request that waited: %v", err)
	}
}

func TestFrozenNode(t *testing.T) {
	var l requestLog
	n := startNode(t, l.handler(), nil)
	p := network.NewProxy(t, n.address)
	c := newTestClient(t, nil)
	if _, err := c.Call(testContext(t), "b", p.Addr(), newSendRequest("before", 1)); err != nil {
		t.Fatal(err)
	}
	p.Stall()
	if _, err := c.Call(testContext(t), "b", p.Addr(), newSendRequest("frozen", 1)); !errors.Is(err, persistence.ErrOutcomeUnknown) || !errors.Is(err, errUnresponsive) {
		t.Errorf("over a connection that froze: %v", err)
	}
	if _, err := c.Call(testContext(t), "b", p.Addr(), newSendRequest("never", 1)); !errors.Is(err, ErrUnreachable) {
		t.Errorf("to an unresponsive node: %v, want %v", err, ErrUnreachable)
	}
	p.Restore()
	for { // until the client tries again
		_, err := c.Call(testContext(t), "b", p.Addr(), newSendRequest("after", 1))
		if err == nil {
			break
		}
		if !errors.Is(err, ErrUnreachable) {
			t.Fatalf("after the node has thawed: %v, want %v", err, ErrUnreachable)
		}
	}
	if l.has("never") {
		t.Error("a change that was unreachable was served")
	}
}

func TestLargeRequestsDoNotBlockSmallOnes(t *testing.T) {
	n := startNode(t, &fakeHandler{}, nil)
	blocked, gate := make(chan struct{}, 1), make(chan struct{})
	c := newTestClient(t, func(cfg *ClientConfig) {
		cfg.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			return &gatedConn{conn, 1 << 20, blocked, gate}, err
		}
	})
	result := make(chan error, 1)
	go func() {
		_, err := c.Call(testContext(t), "b", n.address, newSendRequest("large", conversation.MaxMessage))
		result <- err
	}()
	<-blocked
	for i := range 100 {
		if _, err := c.Call(testContext(t), "b", n.address, newSendRequest(strconv.Itoa(i), 100)); err != nil {
			t.Fatalf("small request %d: %v", i, err)
		}
	}
	close(gate)
	<-result // whether it is in time depends on the machine
}

func TestLargeRequestToAFrozenNode(t *testing.T) {
	inVirtualTime(t, &fakeHandler{}, func(t *testing.T, call func(Request) error, network *pipeNetwork, _ *Server) {
		if err := call(newSendRequest("1", 2*largeRequest)); err != nil {
			t.Fatal(err)
		}
		network.set(func(n *pipeNetwork) { n.frozen = true })
		start := time.Now()
		if err := call(newSendRequest("2", 2*largeRequest)); !errors.Is(err, persistence.ErrOutcomeUnknown) || !errors.Is(err, errUnresponsive) {
			t.Errorf("got %v, want an unknown outcome caused by errUnresponsive", err)
		}
		if took := time.Since(start); took > pingTimeout+4*pingInterval {
			t.Errorf("noticed after %v", took)
		}
	})
}

func TestRefusedConnectionFailsFast(t *testing.T) {
	var dials atomic.Int64
	c := newTestClient(t, func(cfg *ClientConfig) {
		cfg.Dial = func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			return nil, errors.New("connection refused")
		}
	})
	start := time.Now()
	const tried = 1000
	for i := range tried {
		if _, err := c.Call(testContext(t), "b", "10.0.0.1:1", newSendRequest(strconv.Itoa(i), 1)); !errors.Is(err, ErrUnreachable) {
			t.Fatalf("got %v, want %v", err, ErrUnreachable)
		}
	}
	// One attempt immediately, and then at most one in each half of the shortest pause.
	if most := 2 + int64(time.Since(start)/(minBackoff/2)); dials.Load() > most {
		t.Errorf("%d attempts to connect for %d calls, want at most %d", dials.Load(), tried, most)
	}
}
