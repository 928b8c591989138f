package server_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

// These tests put a proxy in front of PostgreSQL or Redis. Like the address of a managed service, it
// moves to another server and leaves the open connections alone.

// own returns a function that takes the result of starting a server, fails the test after an error, and returns the
// server. The test closes these servers after it has stopped the nodes that start after the call of own.
func own(t *testing.T) func(*servers.Server, error) *servers.Server {
	var all []*servers.Server
	t.Cleanup(func() {
		for _, s := range all {
			s.Close()
		}
	})
	return func(s *servers.Server, err error) *servers.Server {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, s)
		return s
	}
}

// moveAddress moves the address to a server, and logs how long awaitRecovery takes.
func moveAddress(t *testing.T, address *network.Proxy, to *servers.Server, awaitRecovery func()) {
	t.Helper()
	began := time.Now()
	address.MoveTo(to.Addr())
	awaitRecovery()
	t.Logf("recovered %v after the address moved", time.Since(began))
}

// signIn returns a caller with a session for each node. Starting a session is a write.
func signIn(t *testing.T, nodes []*harness.Node, g *harness.Group) (callers []*catbird.Caller) {
	t.Helper()
	for _, n := range nodes {
		as := harness.Client(t, nil, n.URL).As(g.Members[1])
		if _, err := as.GetEpoch(t.Context(), g.ID); err != nil {
			t.Fatal(err)
		}
		callers = append(callers, as)
	}
	return callers
}

// awaitSends waits until each node accepts a message.
func awaitSends(t *testing.T, nodes []*harness.Node, g *harness.Group) {
	t.Helper()
	for _, n := range nodes {
		as := harness.Client(t, nil, n.URL).As(g.Members[0])
		harness.Await(t, "node "+n.Name+" to accept a message", func() bool {
			_, err := as.SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("after")})
			return err == nil
		})
	}
}

// awaitDegraded waits until each node reports the problem, and checks that it is ready and serves its reader.
func awaitDegraded(t *testing.T, nodes []*harness.Node, readers []*catbird.Caller, g *harness.Group, problem string) {
	t.Helper()
	for _, n := range nodes {
		awaitBody(t, n, "/health", problem)
	}
	for i, n := range nodes {
		awaitBody(t, n, "/health", `"status":"degraded"`)
		if status, _, body := harness.Get(t, n.URL+"/health/ready"); status != http.StatusOK {
			t.Errorf("/health/ready of node %s returned %d %s", n.Name, status, body)
		}
		as := readers[i]
		if page, err := as.GetConvos(t.Context(), 0, ""); err != nil || len(page.Conversations) != 1 {
			t.Errorf("getConvos at node %s: %+v, %v", n.Name, page, err)
		}
		if _, err := as.GetEpoch(t.Context(), g.ID); err != nil {
			t.Errorf("getEpoch at node %s: %v", n.Name, err)
		}
		// Marking the messages as read would be a write.
		if page, err := as.GetMessages(t.Context(), catbird.GetMessages{ConvoID: g.ID, KeepUnread: true}); err != nil || len(page.Messages) == 0 {
			t.Errorf("getMessages at node %s: %+v, %v", n.Name, page, err)
		}
	}
}

func TestFailoverOfManagedPostgres(t *testing.T) {
	tier.More(t)
	started := own(t)
	old := started(servers.StartPostgres())
	address, url := network.ProxyURL(t, old.URL())
	nodes := harness.StartCluster(t, servers.Redis(t), harness.ShortLease(harness.Postgres(url)), "a", "b", "c")
	c := harness.Client(t, func(c *catbird.Config) { c.Attempts = 20 }, nodes[0].URL)
	g := harness.NewAcceptedGroup(t, c, 2)
	send(t, c, g, "before")
	readers := signIn(t, nodes, g)

	primary := started(old.FailOverPostgres())
	awaitDegraded(t, nodes, readers, g, "PostgreSQL is read-only")
	moveAddress(t, address, primary, func() { awaitSends(t, nodes, g) })

	if log := harness.ReadLog(t, c, g.ID, g.Members[1]); len(log) < 1+len(nodes) {
		t.Errorf("the log has %d messages, want at least %d", len(log), 1+len(nodes))
	}
	checkIntegrity(t, nodes[0])
}

// The machine of the old primary vanishes, so that nothing closes its connections.
func TestFailoverFromSilentPostgres(t *testing.T) {
	tier.More(t)
	started := own(t)
	old := started(servers.StartPostgres())
	address, url := network.ProxyURL(t, old.URL())
	nodes := harness.StartCluster(t, servers.Redis(t), harness.ShortLease(harness.Postgres(url)), "a", "b")
	g := harness.NewAcceptedGroup(t, harness.Client(t, nil, nodes[0].URL), 2)
	standby := started(old.StartStandby())
	t.Cleanup(address.Break) // ends the connections that the nodes have given up

	if err := old.Freeze(); err != nil {
		t.Fatal(err)
	}
	if err := standby.Promote(); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		awaitBody(t, n, "/health", `"database":"disconnected"`)
	}
	moveAddress(t, address, standby, func() { awaitSends(t, nodes, g) })
}

// Aurora can restart its engine and keep the connections. Only a new connection then reads the new start time.
func TestEngineRestartsUnderOpenConnections(t *testing.T) {
	tier.More(t)
	database, redis := servers.Postgres(t), servers.Redis(t)
	startedAt := func(at string) {
		execSQL(t, database, "CREATE OR REPLACE FUNCTION public.pg_postmaster_start_time() RETURNS timestamptz RETURN timestamptz '"+at+"'")
	}
	startedAt("2020-01-01")
	execSQL(t, database, "ALTER DATABASE "+parseURL(t, database).Path[1:]+" SET search_path = public, pg_catalog")
	nodes := harness.StartCluster(t, redis, harness.Postgres(database), "a", "b")
	g := harness.NewAcceptedGroup(t, harness.Client(t, nil, nodes[0].URL), 2)

	startedAt("2020-01-02")
	nodes = append(nodes, harness.StartUnready(t, harness.Postgres(database), harness.Actors(true), harness.InCluster("c", redis, nodes[0].Server.GossipAddr())))
	awaitBody(t, nodes[2], "/health/ready", `"ready":true`)
	for _, n := range nodes {
		awaitBody(t, n, "/metrics", "\ncluster_members_other_database 0\n")
	}
	awaitSends(t, nodes, g)
}

func TestFailoverOfManagedRedis(t *testing.T) {
	tier.More(t)
	for _, follows := range []bool{true, false} {
		t.Run(fmt.Sprintf("follows=%v", follows), func(t *testing.T) {
			started := own(t)
			old := started(servers.StartRedis())
			address, url := network.ProxyURL(t, old.URL())
			nodes := harness.StartCluster(t, url, harness.ShortLease(harness.Postgres(servers.Postgres(t))), "a", "b")
			c := harness.Client(t, func(c *catbird.Config) { c.Attempts = 20 }, nodes[0].URL)
			g := harness.NewAcceptedGroup(t, c, 2)
			send(t, c, g, "before")
			readers := signIn(t, nodes, g)
			var subscribers []*harness.Subscriber
			for _, n := range nodes {
				subscribers = append(subscribers, harness.Subscribe(t, harness.Client(t, nil, n.URL), g.Members[1]))
			}

			master := started(old.FailOverRedis(follows))
			awaitDegraded(t, nodes, readers, g, "the Redis server is a replica")
			for _, n := range nodes {
				awaitBody(t, n, "/metrics", "\nredis_up 0\n")
				awaitBody(t, n, "/health", `"redis":"rejecting"`) // "unreachable" would wrongly advise to start Redis
			}
			during := send(t, c, g, "during")
			moveAddress(t, address, master, func() {
				for _, s := range subscribers {
					awaitSeq(t, s, during.Seq)
				}
				// A replica passes messages on, so only the place of the subscriptions shows that they have moved.
				awaitSubscriptions(t, master, len(nodes))
				after := send(t, c, g, "after")
				for _, s := range subscribers {
					awaitSeq(t, s, after.Seq)
				}
			})
		})
	}
}

// awaitSeq waits until s has received or been notified of the message with this seq.
func awaitSeq(t *testing.T, s *harness.Subscriber, seq int64) {
	t.Helper()
	for {
		e, ok := s.Next()
		if !ok {
			t.Fatalf("the connection ended before seq %d", seq)
		}
		if e.Kind == catbird.EventMessage && e.Message.Seq >= seq || e.Kind == catbird.EventChanged && e.LastSeq >= seq {
			return
		}
	}
}

// The former master still accepts writes, so no command fails. Only the subscription shows the move.
func TestFailoverFromRedisThatStaysMaster(t *testing.T) {
	tier.Long(t, "waits for an echo over a new connection")
	started := own(t)
	old, master := started(servers.StartRedis()), started(servers.StartRedis())
	address, url := network.ProxyURL(t, old.URL())
	nodes := harness.StartCluster(t, url, harness.ShortLease(harness.Postgres(servers.Postgres(t))), "a", "b")
	moveAddress(t, address, master, func() { awaitSubscriptions(t, master, len(nodes)) })
	for _, n := range nodes {
		awaitBody(t, n, "/health", "this node misses live events")
		awaitBody(t, n, "/health/ready", `"ready":true`)
	}
}

// awaitSubscriptions waits until this many nodes have subscribed at master.
func awaitSubscriptions(t *testing.T, master *servers.Server, nodes int) {
	t.Helper()
	const channel = "catbird:events:all"
	admin := connectRedis(t, master)
	harness.Await(t, "all subscriptions at the new master", func() bool {
		return admin.PubSubNumSub(t.Context(), channel).Val()[channel] == int64(nodes)
	})
}
