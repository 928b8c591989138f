package server_test

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestReconnectStormFailsNoSend(t *testing.T) {
	tier.More(t)
	storm{clients: 300, maxInFlight: 256, latency: 40 * time.Millisecond, subscribe: subscribeImpatiently}.run(t)
}

func TestFullReconnectStormFailsNoSend(t *testing.T) {
	tier.Long(t, "5,000 subscriptions")
	program, err := harness.BuildServer(t.Context(), t.TempDir()) // the race detector would make the nodes too slow
	if err != nil {
		t.Fatal(err)
	}
	full := storm{program: program, clients: 5000, maxInFlight: config.Default().Limits.MaxInFlight}
	t.Run("impatient clients", func(t *testing.T) {
		full.subscribe = subscribeImpatiently
		full.run(t)
	})
	t.Run("the Go client", func(t *testing.T) {
		full.subscribe = func(ctx context.Context, a *catbird.Caller, connected func()) {
			_ = a.Subscribe(ctx, nil, func(e catbird.Event) error { // ends with ctx
				if e.Kind == catbird.EventReady {
					connected()
				}
				return nil
			})
		}
		full.run(t)
	})
}

// subscribeImpatiently keeps a subscription open like a client that ignores spreadMs: it reconnects after 200 to 400
// ms.
func subscribeImpatiently(ctx context.Context, a *catbird.Caller, connected func()) {
	const first = 200 * time.Millisecond
	for pause := first; ; pause = min(2*pause, 16*first) {
		if conn, err := a.OpenEvents(ctx); err == nil {
			stop := context.AfterFunc(ctx, conn.Close)
			if _, err = conn.Next(); err == nil {
				_, err = a.GetConvosWithoutMembers(ctx, 100, "")
			}
			if err == nil {
				pause = first
				connected()
			}
			for err == nil {
				_, err = conn.Next()
			}
			stop()
			conn.Close()
		}
		if !ctxwait.Sleep(ctx, pause+rand.N(pause)) {
			return
		}
	}
}

// storm is a test with three nodes, one of which has all subscriptions. It kills that node, and sends messages without
// retries until the node's clients have reconnected.
type storm struct {
	program     string // see harness.Config
	clients     int
	maxInFlight int
	latency     time.Duration // the delay of the database for the surviving nodes, as on a busy machine
	subscribe   func(ctx context.Context, a *catbird.Caller, connected func())
}

func (s storm) run(t *testing.T) {
	url := servers.Postgres(t)
	proxy, slowURL := network.ProxyURL(t, url)
	if s.latency == 0 { // thousands of clients in this process would starve the proxy
		slowURL = url
	}
	nodes := harness.NewCluster(harness.Config{Program: s.program, Env: []string{
		"REDIS_URL=" + servers.Redis(t), "ENABLE_ACTOR_SYSTEM=true", "LEASE_TTL=20s", "DRAIN_DELAY=0s",
		"MAX_IN_FLIGHT=" + strconv.Itoa(s.maxInFlight),
	}})
	defer func() {
		if err := nodes.Close(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	start := func(name, url string) *harness.Node {
		n, err := nodes.Start(t.Context(), harness.NodeConfig{Name: name, Env: []string{"DATABASE_URL=" + url, "DATA_DIR=" + t.TempDir()}})
		if err != nil {
			t.Fatal(err)
		}
		return n
	}
	victim, survivors := start("c", url), []*harness.Node{start("a", slowURL), start("b", slowURL)}

	var killed atomic.Bool
	var turn, refused atomic.Int64
	balancer := &http.Transport{MaxIdleConnsPerHost: 256, DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
		node := victim
		if killed.Load() {
			node = survivors[turn.Add(1)%2]
		}
		return new(net.Dialer).DialContext(ctx, network, node.ClientAddr())
	}}
	defer balancer.CloseIdleConnections()
	client := harness.Client(t, func(c *catbird.Config) { c.HTTP = &http.Client{Transport: balancer} }, "http://balancer")

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer cancel()
	var returned atomic.Int64
	setup, setupCtx := errgroup.WithContext(ctx)
	setup.SetLimit(32)
	for i := 0; i < s.clients && setupCtx.Err() == nil; i++ {
		setup.Go(func() error {
			first := make(chan struct{})
			connected, isBack := sync.OnceFunc(func() { close(first) }), sync.OnceFunc(func() { returned.Add(1) })
			running.Go(func() {
				s.subscribe(ctx, client.As(harness.DID("storm", i)), func() {
					if connected(); killed.Load() {
						isBack()
					}
				})
			})
			select {
			case <-first:
				return nil
			case <-time.After(harness.DefaultTimeout):
				return errors.New("a client has not connected")
			}
		})
	}
	if err := setup.Wait(); err != nil {
		t.Fatal(err)
	}
	groups := groupsNotOwnedBy(t, "c", client, url) // the surviving nodes have not seen the tokens of these groups' members

	proxy.DelayResponses(s.latency)
	defer proxy.Restore()
	killed.Store(true)
	if _, err := nodes.Kill("c"); err != nil {
		t.Fatal(err)
	}
	balancer.CloseIdleConnections()
	began := time.Now()
	var sending sync.WaitGroup
	sent := 0
	for ; returned.Load() < int64(s.clients) && time.Since(began) < harness.DefaultTimeout; sent++ {
		g := groups[sent%len(groups)]
		sending.Go(func() {
			_, err := client.As(g.Members[0]).SendMessage(ctx, catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")})
			if err != nil && refused.Add(1) <= 5 {
				t.Errorf("a send has failed after %v: %v", time.Since(began), err)
			}
		})
		ctxwait.Sleep(ctx, 50*time.Millisecond)
	}
	sending.Wait()
	t.Logf("%d of %d sends failed; the clients were back after %v", refused.Load(), sent, time.Since(began))
	if n := returned.Load(); n < int64(s.clients) {
		t.Errorf("%d of %d clients have returned", n, s.clients)
	}
}

// groupsNotOwnedBy creates conversations, and returns those that other nodes than the named one own.
func groupsNotOwnedBy(t *testing.T, node string, c *catbird.Client, url string) (groups []*harness.Group) {
	t.Helper()
	cfg := harness.Settings(harness.Postgres(url))
	store, err := server.OpenStore(t.Context(), &cfg, harness.Logger(t))
	if err == nil {
		err = store.Prepare(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = store.Close() }() // it has only read
	for _, g := range harness.NewGroups(t, c, 40, 2) {
		if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")}); err != nil {
			t.Fatal(err)
		}
		if ownerOf(t, store, g.ID).Node != node {
			groups = append(groups, g)
		}
	}
	if len(groups) == 0 {
		t.Fatalf("%s owns all conversations", node)
	}
	return groups
}
