package redis

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"github.com/redis/go-redis/v9"

	"catbird/test/network"
	"catbird/test/servers"
)

// startRedis starts a server that the test can freeze and kill.
func startRedis(t *testing.T, callTimeout time.Duration) (*servers.Server, *Client, *Leases) {
	t.Helper()
	server, err := servers.StartRedis()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(server.Close)
	c := newClientWith(t, Config{URL: server.URL(), CallTimeout: callTimeout})
	return server, c, NewLeases(LeasesConfig{Redis: c, Label: "l"})
}

// expectOutage makes calls until Redis is considered unreachable, and checks that calls fail
// immediately from then on.
func expectOutage(t *testing.T, c *Client, l *Leases) {
	t.Helper()
	ctx := timeout(t)
	for c.Up() {
		if _, err := l.Acquire(ctx, []string{"x"}, ownerOn("a"), ""); !errors.Is(err, ErrUnavailable) {
			t.Fatalf("without Redis: got %v, want ErrUnavailable", err)
		}
	}
	start := time.Now()
	for range 1000 {
		if _, _, err := l.Find(ctx, "x"); !errors.Is(err, ErrUnavailable) {
			t.Fatalf("during the outage: got %v, want ErrUnavailable", err)
		}
	}
	if took := time.Since(start); took > 2*time.Second {
		t.Errorf("1000 calls took %v during the outage, want at most 2s", took)
	}
	if testutil.ToFloat64(c.metrics.up) != 0 || testutil.ToFloat64(c.metrics.refused) == 0 || l.Up() {
		t.Error("the metrics do not show the outage")
	}
}

func awaitUp(t *testing.T, c *Client) {
	t.Helper()
	waitFor(t, "Redis is considered reachable", c.Up)
}

func TestFrozenServer(t *testing.T) {
	t.Parallel()
	server, c, l := startRedis(t, time.Second)
	a := ownerOn("a")
	renewSession(t, l, a, time.Minute)
	acquire(t, l, "x", a, "", a)
	if err := server.Freeze(); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	var wg sync.WaitGroup
	for range 100 { // more than there are connections
		wg.Go(func() {
			if _, _, err := l.Find(timeout(t), "x"); !errors.Is(err, ErrUnavailable) {
				t.Errorf("while the server is frozen: got %v, want ErrUnavailable", err)
			}
		})
	}
	wg.Wait()
	if took := time.Since(start); took > 10*time.Second {
		t.Errorf("100 concurrent calls took %v, want at most 10s", took)
	}
	expectOutage(t, c, l)
	if err := server.Thaw(); err != nil {
		t.Fatal(err)
	}
	awaitUp(t, c)
	expectOwner(t, l, "x", a, true)
}

func TestKilledServer(t *testing.T) {
	t.Parallel()
	server, c, l := startRedis(t, 10*time.Second)
	a, b := ownerOn("a"), ownerOn("b")
	renewSession(t, l, a, time.Minute)
	acquire(t, l, "x", a, "", a)
	setFence(t, l, "x", a, 5)
	server.Kill()
	expectOutage(t, c, l)
	if err := l.RenewSession(timeout(t), a.Session, a.Node, a.Address, time.Minute); !errors.Is(err, ErrUnavailable) {
		t.Errorf("renewal: got %v, want ErrUnavailable", err)
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	awaitUp(t, c)

	// The server has lost its data.
	expectNoOwner(t, l, "x")
	acquire(t, l, "x", b, "", b)
	setFence(t, l, "x", a, 5)
	renewSession(t, l, a, time.Minute)
	expectOwner(t, l, "x", withFence(a, 5), true)
}

// A call whose reply is lost has taken effect and can be retried.
func TestLostReply(t *testing.T) {
	t.Parallel()
	server := miniredis.RunT(t)
	proxy := network.NewProxy(t, server.Addr())
	c := newClient(t, "redis://"+proxy.Addr())
	l := NewLeases(LeasesConfig{Redis: c, Label: "l"})
	a := ownerOn("a")
	acquire(t, l, "first", a, "", a)
	proxy.DropResponse("l:convo:x")
	if _, err := l.Acquire(timeout(t), []string{"x"}, a, ""); !errors.Is(err, ErrUnavailable) {
		t.Fatalf("got %v, want %v", err, ErrUnavailable)
	}
	if !c.Up() {
		t.Error("Redis is considered unreachable after one failure")
	}
	if !server.Exists("l:convo:x") {
		t.Fatal("the call did not take effect")
	}
	acquire(t, l, "x", a, "", a)
	expectOwner(t, l, "x", a, false)
}

func TestWhichErrorsAreOutages(t *testing.T) {
	t.Parallel()
	canceled, cancel := context.WithCancel(context.Background())
	cancel()
	for name, test := range map[string]struct {
		reply  string
		ctx    context.Context
		outage bool
	}{
		"loading":              {"LOADING Redis is loading the dataset in memory", timeout(t), true},
		"read only":            {"READONLY You can't write against a read only replica.", timeout(t), true},
		"no password":          {"NOAUTH Authentication required.", timeout(t), true},
		"too many connections": {"ERR max number of clients reached", timeout(t), true},
		"rejected command":     {"WRONGTYPE Operation against a key", timeout(t), false},
		"caller cancels":       {"", canceled, false},
	} {
		t.Run(name, func(t *testing.T) {
			server := miniredis.RunT(t)
			c := newClient(t, "redis://"+server.Addr())
			if err := c.Ping(timeout(t)); err != nil {
				t.Fatal(err)
			}
			server.SetError(test.reply)
			for range maxFailures {
				err := c.call(test.ctx, "find", func(ctx context.Context, c redis.UniversalClient) error {
					return c.Get(ctx, "x").Err()
				})
				if err == nil || errors.Is(err, ErrUnavailable) != test.outage {
					t.Errorf("got error %v, want one with errors.Is(err, ErrUnavailable) = %v", err, test.outage)
				}
			}
			if c.Up() == test.outage {
				t.Errorf("Up() = %v, want %v", c.Up(), !test.outage)
			}
			server.SetError("")
			awaitUp(t, c)
		})
	}
}

// A renewal is sent even if Redis is considered unreachable. If it succeeds, Redis is reachable
// again.
func TestRenewalEndsOutage(t *testing.T) {
	t.Parallel()
	server := miniredis.RunT(t)
	c := newClient(t, "redis://"+server.Addr())
	l := NewLeases(LeasesConfig{Redis: c, Label: "l"})
	if l.sinceRenewal() != 0 {
		t.Error("sinceRenewal is not 0 before the first renewal")
	}
	c.down.Store(true) // without a probe
	renewSession(t, l, ownerOn("a"), time.Minute)
	if !c.Up() || l.sinceRenewal() <= 0 {
		t.Errorf("got Up() = %v and sinceRenewal() = %v, want true and a positive duration", c.Up(), l.sinceRenewal())
	}
}

func TestCloseStopsProbe(t *testing.T) {
	t.Parallel()
	c := newClient(t, "redis://127.0.0.1:1")
	for range maxFailures {
		if err := c.Ping(timeout(t)); !errors.Is(err, ErrUnavailable) {
			t.Errorf("ping: got %v, want ErrUnavailable", err)
		}
	}
	if c.Up() {
		t.Error("Redis is considered reachable")
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if err := c.Ping(timeout(t)); err == nil {
		t.Error("ping succeeded after Close")
	}
}

func TestSentinel(t *testing.T) {
	t.Parallel()
	master := startServer(t, "--requirepass", "p@ss")
	sentinel := startServer(t, "--sentinel", "monitor", "mine", "127.0.0.1", master, "1", "--sentinel", "auth-pass", "mine", "p@ss")
	c := newClient(t, "redis-sentinel://:p%40ss@127.0.0.1:"+sentinel+"/mine")
	waitFor(t, "the Sentinel reports the master", func() bool { return c.Ping(timeout(t)) == nil })
	a := ownerOn("a")
	acquire(t, NewLeases(LeasesConfig{Redis: c, Label: "l"}), "x", a, "", a)
}
