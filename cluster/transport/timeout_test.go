package transport

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

// pipeNetwork is a network of net.Pipe: unlike sockets, it works with the virtual
// time of synctest.
type pipeNetwork struct {
	conns  chan net.Conn
	closed chan struct{}
	close  func()

	mu          sync.Mutex
	dials, open int
	pause       time.Duration // of each write of the client
	down        bool
	frozen      bool
}

func newPipeNetwork() *pipeNetwork {
	n := &pipeNetwork{conns: make(chan net.Conn), closed: make(chan struct{})}
	n.close = sync.OnceFunc(func() { close(n.closed) })
	return n
}

func (n *pipeNetwork) Accept() (net.Conn, error) {
	select {
	case c := <-n.conns:
		return c, nil
	case <-n.closed:
		return nil, net.ErrClosed
	}
}

func (n *pipeNetwork) Close() error {
	n.close()
	return nil
}

func (n *pipeNetwork) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 8081} }

func (n *pipeNetwork) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	n.mu.Lock()
	n.dials++
	down := n.down
	n.mu.Unlock()
	if down {
		return nil, errors.New("connection refused")
	}
	a, b := net.Pipe()
	select {
	case n.conns <- b:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	n.set(func(n *pipeNetwork) { n.open++ })
	return &pipeConn{Conn: a, network: n}, nil
}

func (n *pipeNetwork) set(f func(*pipeNetwork)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f(n)
}

func (n *pipeNetwork) state() (dials, open int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.dials, n.open
}

// pipeConn is the client's end.
type pipeConn struct {
	net.Conn
	network *pipeNetwork
	once    sync.Once
}

// Write loses what is written while the network is frozen, as a socket's buffer does.
func (c *pipeConn) Write(b []byte) (int, error) {
	c.network.mu.Lock()
	frozen, pause := c.network.frozen, c.network.pause
	c.network.mu.Unlock()
	time.Sleep(pause)
	if frozen {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func (c *pipeConn) Close() error {
	c.once.Do(func() { c.network.set(func(n *pipeNetwork) { n.open-- }) })
	return c.Conn.Close()
}

// inVirtualTime runs f in virtual time with a node and a client that calls it.
func inVirtualTime(t *testing.T, h Handler, f func(t *testing.T, call func(Request) error, network *pipeNetwork, s *Server)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Second) }) // net/http lingers on a connection whose request it has not read
		network := newPipeNetwork()
		n := serveNode(t, network, h, nil)
		c := newTestClient(t, func(cfg *ClientConfig) { cfg.Dial = network.dial })
		f(t, func(r Request) error {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			_, err := c.Call(ctx, "b", "10.0.0.2:8081", r)
			return err
		}, network, n.server)
	})
}

func TestDeadNodeIsDetectedInTime(t *testing.T) {
	inVirtualTime(t, &fakeHandler{}, func(t *testing.T, call func(Request) error, network *pipeNetwork, _ *Server) {
		if err := call(newEpochRequest("1")); err != nil {
			t.Fatal(err)
		}
		network.set(func(n *pipeNetwork) { n.frozen = true })
		start := time.Now()
		if err := call(newSendRequest("1", 1)); !errors.Is(err, persistence.ErrOutcomeUnknown) || !errors.Is(err, errUnresponsive) {
			t.Errorf("got %v, want an unknown outcome caused by errUnresponsive", err)
		}
		if took := time.Since(start); took < pingTimeout || took > pingTimeout+3*pingInterval {
			t.Errorf("noticed after %v", took)
		}
	})
}

func TestSlowResponseKeepsTheConnection(t *testing.T) {
	slow := &fakeHandler{serve: func(_ context.Context, r Request) Response {
		time.Sleep(30 * time.Second) // virtual time: the node works on the request
		return served(r)
	}}
	inVirtualTime(t, slow, func(t *testing.T, call func(Request) error, network *pipeNetwork, _ *Server) {
		if err := call(newSendRequest("1", 1)); err != nil {
			t.Errorf("got %v, want no error", err)
		}
		if dials, _ := network.state(); dials != 1 {
			t.Errorf("%d connections, want 1", dials)
		}
	})
}

// A large request takes a long time on a slow network, and nothing arrives meanwhile.
func TestSlowNetworkKeepsTheConnection(t *testing.T) {
	inVirtualTime(t, &fakeHandler{}, func(t *testing.T, call func(Request) error, network *pipeNetwork, _ *Server) {
		if err := call(newSendRequest("1", 2*largeRequest)); err != nil {
			t.Fatal(err)
		}
		network.set(func(n *pipeNetwork) { n.pause = 500 * time.Millisecond })
		if err := call(newSendRequest("2", 1<<20)); err != nil {
			t.Errorf("got %v, want no error", err)
		}
		if dials, _ := network.state(); dials != 2 {
			t.Errorf("%d connections, want the stream and one more", dials)
		}
		network.set(func(n *pipeNetwork) { n.pause = 0 })
		time.Sleep(time.Second) // until the last ping has been written
	})
}

func TestIdleConnectionIsClosed(t *testing.T) {
	inVirtualTime(t, &fakeHandler{}, func(t *testing.T, call func(Request) error, network *pipeNetwork, s *Server) {
		for range 2 { // the second time, both connections are opened again
			if err := errors.Join(call(newSendRequest("1", 1)), call(newSendRequest("2", 2*largeRequest))); err != nil {
				t.Fatal(err)
			}
			time.Sleep(idleTimeout - time.Second)
			if _, open := network.state(); open != 2 {
				t.Errorf("%d connections before the timeout, want 2", open)
			}
			time.Sleep(3 * time.Second)
			synctest.Wait()
			if _, open := network.state(); open != 0 {
				t.Errorf("%d connections after the timeout, want 0", open)
			}
			s.mu.Lock()
			if len(s.conns) != 0 {
				t.Errorf("%d connections at the node, want 0", len(s.conns))
			}
			s.mu.Unlock()
		}
	})
}

func TestUsedConnectionIsKept(t *testing.T) {
	inVirtualTime(t, &fakeHandler{}, func(t *testing.T, call func(Request) error, network *pipeNetwork, _ *Server) {
		for range 10 {
			if err := call(newEpochRequest("1")); err != nil {
				t.Fatal(err)
			}
			time.Sleep(idleTimeout / 2)
		}
		if dials, _ := network.state(); dials != 1 {
			t.Errorf("%d connections, want 1", dials)
		}
	})
}

func TestDialBackoff(t *testing.T) {
	inVirtualTime(t, &fakeHandler{}, func(t *testing.T, call func(Request) error, network *pipeNetwork, _ *Server) {
		network.set(func(n *pipeNetwork) { n.down = true })
		for range 60 * 100 { // a call every 10 ms for a minute
			if err := call(newEpochRequest("1")); !errors.Is(err, ErrUnreachable) {
				t.Fatalf("got %v, want %v", err, ErrUnreachable)
			}
			time.Sleep(10 * time.Millisecond)
		}
		if dials, _ := network.state(); dials < 60 || dials > 130 {
			t.Errorf("%d attempts in a minute", dials)
		}
		network.set(func(n *pipeNetwork) { n.down = false })
		time.Sleep(maxBackoff)
		if err := call(newEpochRequest("1")); err != nil {
			t.Errorf("when the node is back: %v", err)
		}
	})
}

func TestSilentClientIsDisconnected(t *testing.T) {
	inVirtualTime(t, &fakeHandler{}, func(t *testing.T, _ func(Request) error, network *pipeNetwork, _ *Server) {
		c := NewClient(ClientConfig{Credentials: nodeCredentials(t, testSecrets, "a"), Logger: slog.New(slog.DiscardHandler), Dial: network.dial})
		conn, err := (&peer{client: c, target: target{node: "b"}}).open(context.Background())
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		if _, err := conn.items.next(); err == nil {
			t.Error("got an item")
		}
		if took := time.Since(start); took != readTimeout {
			t.Errorf("cut off after %v, want %v", took, readTimeout)
		}
		conn.closeWithError(errUnneeded)
	})
}
