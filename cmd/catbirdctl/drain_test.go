package main

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
)

func expectReadiness(t *testing.T, n *harness.Node, want int) {
	t.Helper()
	if status, _, body := harness.Get(t, n.URL+"/health/ready"); status != want {
		t.Fatalf("/health/ready of %s returned %d, want %d: %s", n.Name, status, want, body)
	}
}

func TestDrainSparesTheLastNodeAndCanBeUndone(t *testing.T) {
	nodes := harness.StartCluster(t, servers.Redis(t), harness.Postgres(servers.Postgres(t)), "a", "b")
	a, b := nodes[0], nodes[1]
	load := harness.StartLoad(t, workload.Config{BaseURLs: []string{a.URL, b.URL}, Conversations: 24, Members: 2, Clients: 2, ThinkTime: 20 * time.Millisecond})
	load.AwaitMore(t, 50)

	runAt(t, a, "drain b", exitOK, "b is leaving")
	runAt(t, a, "drain a", exitFailure, "a is the last ready node", "--force") // a must refuse before gossip has spread b's drain
	expectReadiness(t, a, http.StatusOK)
	expectReadiness(t, b, http.StatusServiceUnavailable)
	runAt(t, a, "drain b", exitOK, "b is leaving")
	harness.Await(t, "b to be empty", func() bool { return statusOf(t, b).ActiveActors == 0 })

	runAt(t, a, "drain a --force", exitOK, "a is leaving")
	expectReadiness(t, a, http.StatusServiceUnavailable)
	load.AwaitMore(t, 20)
	for _, n := range nodes {
		runAt(t, a, "drain --undo "+n.Name, exitOK, n.Name+" is no longer drained")
		expectReadiness(t, n, http.StatusOK)
	}
	runAt(t, a, "drain --undo b", exitOK)
	harness.Await(t, "both nodes to own conversations", func() bool {
		x, y := statusOf(t, a), statusOf(t, b)
		return x.ActiveActors > 0 && y.ActiveActors > 0 && x.RingVersion == y.RingVersion
	})
	client := harness.Client(t, nil, b.URL)
	g := harness.NewAcceptedGroup(t, client, 2)
	subscription := harness.Subscribe(t, client, g.Members[1])
	sendToEach(t, harness.Client(t, nil, a.URL), []*harness.Group{g})
	subscription.Await(catbird.EventMessage)
	load.Stop()
	load.CheckErrors(t)
	load.Verify(t, client)

	for range 3 {
		var drains sync.WaitGroup
		for _, n := range nodes {
			node := n.Admin(t)
			drains.Go(func() { _, _ = node.Drain(t.Context()) }) // either or both are refused
		}
		drains.Wait()
		if a.Server.State() != server.Ready && b.Server.State() != server.Ready {
			t.Fatal("two drains at once left no ready node")
		}
		runAt(t, a, "drain --undo a", exitOK)
		runAt(t, a, "drain --undo b", exitOK)
	}
}

func TestDrainDoesNotCountANodeWithoutItsDatabase(t *testing.T) {
	database, redis := servers.Postgres(t), servers.Redis(t)
	proxy, proxied := network.ProxyURL(t, database)
	a := harness.Start(t, harness.ShortLease(harness.Postgres(database)), harness.InCluster("a", redis))
	b := harness.Start(t, harness.ShortLease(harness.Postgres(proxied)), harness.InCluster("b", redis, a.GossipAddr()))
	defer proxy.Restore()
	runAt(t, a, "nodes --expect=2", exitOK)
	proxy.Cut()
	harness.Await(t, "b to notice the outage", func() bool { return statusOf(t, b).Checks.Database == "unhealthy" })
	runAt(t, a, "drain a", exitFailure, "no other ready node can reach the database")
	runAt(t, a, "drain b", exitOK)
}

// A shutdown needs no --force.
func TestShutdownOfTheLastNodeCannotBeUndone(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Drain.Delay = time.Minute })
	ctx, cancel := context.WithCancel(t.Context())
	var stopping sync.WaitGroup
	stopping.Go(func() { _ = n.Server.Stop(ctx) }) // the test interrupts it
	defer n.Server.Kill()
	defer stopping.Wait()
	defer cancel()
	harness.Await(t, "the drain to begin", func() bool { return n.Server.State() == server.Leaving })
	runAt(t, n, "drain --undo test", exitFailure, "test is stopping")
	expectReadiness(t, n, http.StatusServiceUnavailable)
}

func TestUndoingTheDrainOfAStartingNode(t *testing.T) {
	proxy, proxied := network.ProxyURL(t, servers.Postgres(t))
	proxy.Cut()
	n := harness.StartUnready(t, harness.Postgres(proxied))
	runAt(t, n, "drain test", exitOK)
	runAt(t, n, "drain --undo test", exitOK)
	if s := statusOf(t, n); s.State != "joining" {
		t.Errorf("without its database, the node is %s", s.State)
	}
	runAt(t, n, "drain test", exitOK)
	proxy.Restore()
	select {
	case <-n.Server.Ready():
	case <-time.After(harness.DefaultTimeout):
		t.Fatal("the node has not started")
	}
	expectReadiness(t, n, http.StatusServiceUnavailable)
	runAt(t, n, "drain --undo test", exitOK)
	expectReadiness(t, n, http.StatusOK)
	runAt(t, n, "ring", exitOK, "100.0%")
}

func TestAnIsolatedNodeIsNotTheLastReadyOne(t *testing.T) {
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	a := harness.Start(t, database, harness.InCluster("a", redis))
	runAt(t, a, "drain a --force", exitOK) // so that b does not wait for it
	b := harness.Start(t, database, harness.InCluster("b", redis), isolated)
	runAt(t, a, "drain a --undo", exitOK)
	runAt(t, a, "drain b", exitOK, "b is leaving")
	expectReadiness(t, b, http.StatusServiceUnavailable)
	runAt(t, a, "drain a", exitFailure, "a is the last ready node")
}

func TestDrainNeedsRoomAndWaits(t *testing.T) {
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	a := harness.Start(t, database, harness.InCluster("a", redis), func(c *config.Config) { c.Drain.Delay = 2 * time.Second })
	b := harness.Start(t, database, harness.InCluster("b", redis, a.GossipAddr()), func(c *config.Config) { c.Limits.MaxConnections = 10 })
	runAt(t, a, "nodes --expect=2", exitOK)
	client := harness.Client(t, nil, a.URL)
	sendToEach(t, client, harness.NewGroups(t, client, 12, 2))
	harness.Subscribe(t, harness.Client(t, nil, b.URL), "did:plc:other")
	var last *harness.Subscriber
	for range 9 {
		last = harness.Subscribe(t, client, "did:plc:busy")
	}
	runAt(t, a, "nodes", exitOK, " 9/9000 ", " 1/9 ")
	runAt(t, a, "drain a --wait", exitFailure, "a has 9 subscriptions, but the other nodes have room for only 8", "--force")
	expectReadiness(t, a, http.StatusOK)

	last.Close()
	harness.Await(t, "the subscription to end", func() bool { return statusOf(t, a).Subscriptions == 8 })
	began := time.Now()
	runAt(t, b, "drain a --wait", exitOK, "a is drained, and can be stopped")
	if s := statusOf(t, a); s.ActiveActors > 0 || s.Subscriptions > 0 || time.Since(began) < 2*time.Second {
		t.Errorf("the wait ended after %v with %+v", time.Since(began), s)
	}
}

func TestDrainWaitEndsAtItsTimeout(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Drain.Delay = time.Minute })
	defer n.Server.Kill()
	runAt(t, n, "drain test --force --wait --timeout=2s", exitCheckFailed, "test still waits for DRAIN_DELAY")
	runAt(t, n, "drain test --undo --wait", exitFailure, "can't be used together")
}
