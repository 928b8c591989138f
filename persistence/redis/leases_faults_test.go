package redis

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/alicebob/miniredis/v2/server"

	"catbird/persistence"
)

// memoryServer is a Redis server without sockets, whose keys expire in virtual
// time.
type memoryServer struct {
	*miniredis.Miniredis
	refuses     atomic.Bool // refuses connections
	losesReply  atomic.Bool // runs commands, but their replies are lost
	nextDelayed atomic.Int64

	mu    sync.Mutex
	conns []net.Conn
}

const (
	sessionTTL = 5 * time.Second
	// expiryStep is the precision with which keys expire.
	expiryStep = 10 * time.Millisecond
)

// advance advances virtual time by d.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// inVirtualTime runs test in a synctest bubble with its own server.
func inVirtualTime(t *testing.T, test func(t *testing.T, m *memoryServer, c *Client, l *Leases)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		m := &memoryServer{Miniredis: miniredis.NewMiniRedis()}
		conn, err := m.Miniredis.Dial() // starts the server
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.Close()
		stop := make(chan struct{})
		m.Server().SetPreHook(func(*server.Peer, string, ...string) bool {
			select {
			case <-time.After(time.Duration(m.nextDelayed.Swap(0))):
			case <-stop:
			}
			return false
		})
		var wg sync.WaitGroup
		wg.Go(func() {
			tick := time.NewTicker(expiryStep)
			defer tick.Stop()
			for {
				select {
				case <-tick.C:
					m.FastForward(expiryStep)
				case <-stop:
					return
				}
			}
		})
		t.Cleanup(func() {
			close(stop)
			wg.Wait()
			m.Close()
		})
		c := newClientWith(t, Config{URL: "redis://memory", dial: m.dial})
		test(t, m, c, NewLeases(LeasesConfig{Redis: c, Label: "l"}))
	})
}

func (m *memoryServer) dial(context.Context, string, string) (net.Conn, error) {
	if m.refuses.Load() {
		return nil, syscall.ECONNREFUSED
	}
	conn, err := m.Miniredis.Dial()
	if err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.conns = append(m.conns, conn)
	return lossyConn{conn, m}, nil
}

// refuse closes all connections and refuses new ones, or accepts them again.
func (m *memoryServer) refuse(yes bool) {
	m.refuses.Store(yes)
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range m.conns {
		_ = c.Close()
	}
	m.conns = nil
}

// delayNext delays the next command by d.
func (m *memoryServer) delayNext(d time.Duration) { m.nextDelayed.Store(int64(d)) }

// lossyConn discards what it receives while the server loses replies.
type lossyConn struct {
	net.Conn
	server *memoryServer
}

// Read implements net.Conn.
func (c lossyConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if err != nil || !c.server.losesReply.Load() {
			return n, err
		}
	}
}

// expectUnavailable checks that call fails with ErrUnavailable after exactly d.
func expectUnavailable(t *testing.T, d time.Duration, call func() error) {
	t.Helper()
	start := time.Now()
	if err := call(); !errors.Is(err, ErrUnavailable) {
		t.Errorf("got %v, want %v", err, ErrUnavailable)
	}
	if took := time.Since(start); took != d {
		t.Errorf("the call took %v, want %v", took, d)
	}
}

func claimOf(convo string, fence int64) []persistence.Claim {
	return []persistence.Claim{{Convo: convo, Fence: fence}}
}

// A session lives exactly until the TTL of its last renewal has passed. Its
// conversations can be acquired from then on.
func TestOnlyExpiredSessionsLoseTheirLeases(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, _ *memoryServer, _ *Client, l *Leases) {
		a, b := ownerOn("a"), ownerOn("b")
		renewSession(t, l, a, sessionTTL)
		renewSession(t, l, b, time.Hour)
		acquire(t, l, "x", a, "", a)
		setFence(t, l, "x", a, 3)

		advance(sessionTTL - time.Second)
		renewSession(t, l, a, sessionTTL)
		advance(sessionTTL - 2*expiryStep)
		expectOwner(t, l, "x", withFence(a, 3), true)
		acquireFails(t, l, "x", b, "", withFence(a, 3))
		advance(3 * expiryStep)
		expectOwner(t, l, "x", withFence(a, 3), false)
		acquireFails(t, l, "x", b, "", withFence(a, 3)) // without the name of the expired session
		acquire(t, l, "x", b, a.Session, withFence(b, 3))

		setFence(t, l, "x", a, 3)
		setFence(t, l, "x", b, 2)
		expectOwner(t, l, "x", withFence(b, 3), true)
		setFence(t, l, "x", b, 4)
		acquireFails(t, l, "x", a, "", withFence(b, 4))
	})
}

// A caller that does not receive a reply can safely retry the call.
func TestCallsCanBeRetried(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, m *memoryServer, c *Client, l *Leases) {
		a, b := ownerOn("a"), ownerOn("b")
		renewSession(t, l, a, sessionTTL)
		loseReply := func(call func() error) {
			t.Helper()
			m.losesReply.Store(true)
			expectUnavailable(t, defaultCallTimeout, call)
			m.losesReply.Store(false)
			if !c.Up() {
				t.Fatal("Redis is considered unreachable after one lost reply")
			}
		}
		loseReply(func() error { _, err := l.Acquire(t.Context(), []string{"x"}, a, ""); return err })
		expectOwner(t, l, "x", a, true) // the call took effect
		acquireFails(t, l, "x", b, "", a)
		acquire(t, l, "x", a, "", a)
		loseReply(func() error { return l.SetFences(t.Context(), a, claimOf("x", 5)) })
		expectOwner(t, l, "x", withFence(a, 5), true)
		setFence(t, l, "x", a, 5)
		loseReply(func() error { return l.Release(t.Context(), a.Session, []string{"x"}) })
		expectNoOwner(t, l, "x")
		acquire(t, l, "x", b, "", b)
		if err := l.Release(t.Context(), a.Session, []string{"x"}); err != nil {
			t.Error(err)
		}
		expectOwner(t, l, "x", b, false) // b's session has not started
	})
}

// A command that runs long after its caller gave up does not affect the owner that
// has taken over since.
func TestLateCommandsAreHarmless(t *testing.T) {
	a, b := ownerOn("a"), ownerOn("b")
	for name, call := range map[string]func(ctx context.Context, l *Leases) error{
		"fence":   func(ctx context.Context, l *Leases) error { return l.SetFences(ctx, a, claimOf("x", 2)) },
		"release": func(ctx context.Context, l *Leases) error { return l.Release(ctx, a.Session, []string{"x"}) },
		"acquire": func(ctx context.Context, l *Leases) error { _, err := l.Acquire(ctx, []string{"x"}, a, ""); return err },
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, m *memoryServer, _ *Client, l *Leases) {
				renewSession(t, l, a, sessionTTL)
				renewSession(t, l, b, time.Hour)
				acquire(t, l, "x", a, "", a)
				setFence(t, l, "x", a, 1)
				m.delayNext(time.Minute)
				expectUnavailable(t, defaultCallTimeout, func() error { return call(t.Context(), l) })
				expectOwner(t, l, "x", withFence(a, 1), true)
				advance(sessionTTL)
				acquire(t, l, "x", b, a.Session, withFence(b, 1))
				setFence(t, l, "x", b, 4)
				advance(2 * time.Minute)
				expectOwner(t, l, "x", withFence(b, 4), true)
			})
		})
	}
}

// During an outage only the first two calls wait for the timeout. The client uses Redis again about
// a second after it recovers.
func TestCallsFailFastDuringOutage(t *testing.T) {
	for name, outage := range map[string]struct {
		set     func(m *memoryServer, down bool)
		timeout time.Duration
	}{
		"no replies":          {func(m *memoryServer, down bool) { m.losesReply.Store(down) }, defaultCallTimeout},
		"connections refused": {(*memoryServer).refuse, 0},
	} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, m *memoryServer, c *Client, l *Leases) {
				a := ownerOn("a")
				renewSession(t, l, a, time.Hour)
				acquire(t, l, "x", a, "", a)
				find := func() error { _, _, err := l.Find(t.Context(), "x"); return err }
				outage.set(m, true)
				for range maxFailures {
					expectUnavailable(t, outage.timeout, find)
				}
				if c.Up() {
					t.Fatal("Redis is considered reachable")
				}
				for range 100 {
					expectUnavailable(t, 0, find)
				}
				advance(time.Minute)
				expectUnavailable(t, 0, find)

				outage.set(m, false)
				advance(maxProbeWait + 2*defaultCallTimeout)
				if !c.Up() {
					t.Fatal("Redis is considered unreachable after it has recovered")
				}
				expectOwner(t, l, "x", a, true)
			})
		})
	}
}

// After a flush, any node can acquire a conversation. The owner's fence then
// replaces the entry, and its session returns with the next renewal.
func TestLeasesRecoverAfterFlush(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, m *memoryServer, _ *Client, l *Leases) {
		a, b := ownerOn("a"), ownerOn("b")
		renewSession(t, l, a, sessionTTL)
		acquire(t, l, "x", a, "", a)
		setFence(t, l, "x", a, 7)
		m.FlushAll()
		expectNoOwner(t, l, "x")
		acquire(t, l, "x", b, "", b) // the database will reject b's claim
		renewSession(t, l, a, sessionTTL)
		setFence(t, l, "x", a, 7)
		expectOwner(t, l, "x", withFence(a, 7), true)
		setFence(t, l, "x", b, 6)
		setFence(t, l, "x", b, 7)
		expectOwner(t, l, "x", withFence(a, 7), true)
	})
}
