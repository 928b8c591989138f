package server_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

// The nodes with the copy start later, as in a rolling change of DATABASE_URL, and are as many as
// the others.
func TestNodesWithACopyOfTheDatabase(t *testing.T) {
	tier.More(t)
	database, redis := servers.Postgres(t), servers.Redis(t)
	proxy, proxied := network.ProxyURL(t, database)
	nodes := harness.StartCluster(t, redis, harness.ShortLease(harness.Postgres(proxied)), "a", "b")
	c := harness.Client(t, func(c *catbird.Config) { c.Attempts = 20 }, nodes[0].URL)
	groups := harness.NewGroups(t, c, 12, 2)
	proxy.Cut()
	copied := servers.CopyPostgres(t, database)
	proxy.Restore()

	var odd []*harness.Node
	for _, name := range []string{"x", "y"} {
		n := harness.StartUnready(t, harness.ShortLease(harness.Postgres(copied)), harness.Actors(true), harness.InCluster(name, redis, nodes[0].Server.GossipAddr()))
		odd = append(odd, n)
	}
	awaitBody(t, nodes[0], "/health", "4 members")
	sendAndCheck(t, c, groups, database, copied)
	for _, n := range odd {
		awaitMismatch(t, n, "a, b")
	}
	for _, n := range nodes {
		awaitBody(t, n, "/metrics", "\ncluster_members_other_database 2\n")
		awaitBody(t, n, "/health/ready", `"ready":true`)
	}
	if _, err := harness.Client(t, nil, odd[0].URL).As(groups[0].Members[0]).GetEpoch(t.Context(), groups[0].ID); err == nil || !strings.Contains(err.Error(), "Unavailable") {
		t.Errorf("a client of the node with the copy got %v, want Unavailable", err)
	}
	if _, err := odd[0].Admin(t).Ban(t.Context(), groups[0].Members[0], "spam"); err == nil || !strings.Contains(err.Error(), "another database") {
		t.Errorf("a ban at the node with the copy returned %v, want the cause of its refusal", err)
	}

	for _, n := range nodes {
		if err := n.Server.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	awaitBody(t, odd[0], "/health", `"cluster":"2 members"`)
	awaitMismatch(t, odd[0], "") // the copy is not served only because the other nodes are gone

	harness.Start(t, harness.ShortLease(harness.Postgres(copied)), harness.InCluster("a", redis, odd[0].Server.GossipAddr()))
	for _, n := range odd {
		awaitBody(t, n, "/health/ready", `"ready":true`)
	}
}

// The first node of a cluster has no GOSSIP_JOIN, so it starts even without DATABASE_URL.
func TestFirstNodeWithAnEmbeddedDatabase(t *testing.T) {
	tier.More(t)
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	odd := harness.Start(t, harness.SQLite(t), harness.Actors(true), harness.InCluster("x", redis))
	subscriber := harness.Subscribe(t, harness.Client(t, nil, odd.URL), "did:plc:alice")
	a := harness.StartUnready(t, database, harness.Actors(true), harness.InCluster("a", redis, odd.Server.GossipAddr()))
	awaitMismatch(t, a, "x")
	harness.Start(t, database, harness.Actors(true), harness.InCluster("b", redis, odd.Server.GossipAddr()))
	awaitMismatch(t, odd, "a, b")
	subscriber.Await(catbird.EventReconnect)
	awaitBody(t, a, "/health/ready", `"ready":true`)
}

// A node of production contacts the address of a dead node, which a node of staging has now. Staging is larger, has
// production's secret, and uses the same name for its first node.
func TestAnotherServiceWithTheSameSecret(t *testing.T) {
	tier.More(t)
	service := func(did, database string) harness.Option {
		return func(c *config.Config) {
			harness.Postgres(database)(c)
			c.Auth.ServiceDID = did
		}
	}
	redis, database := servers.Redis(t), servers.Postgres(t)
	staging := harness.StartCluster(t, redis, service("did:web:staging.example.org", servers.Postgres(t)), "a", "y", "z")
	a := harness.Start(t, service("did:web:example.org", database), harness.InCluster("a", redis, staging[1].GossipAddr()))
	// A node that shares the database belongs to the cluster, so a rollout can change SERVICE_DID.
	b := harness.Start(t, service("did:web:new.example.org", database), harness.InCluster("b", redis, a.GossipAddr(), staging[2].GossipAddr()))
	for members, nodes := range map[int][]*harness.Node{2: {a, b}, 3: staging} {
		for _, n := range nodes {
			awaitBody(t, n, "/health", fmt.Sprintf(`"cluster":"%d members"`, members))
			awaitBody(t, n, "/health/ready", `"ready":true`)
		}
	}
	if !a.Logged("belongs to another service") {
		t.Error("the log does not say why the node is ignored")
	}
}

// The first node has no GOSSIP_JOIN, and the others name only that node.
func TestNodesFindEachOtherInTheDatabase(t *testing.T) {
	tier.More(t)
	t.Parallel()
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	a := harness.Start(t, database, harness.InCluster("a", redis))
	seed := a.GossipAddr()
	b := harness.Start(t, database, harness.InCluster("b", redis, seed))
	for _, n := range []*harness.Node{a, b} { // b restarts while the address in its GOSSIP_JOIN is dead
		if err := n.Server.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		restarted := harness.Start(t, database, harness.InCluster(n.Name, redis, map[string][]string{"b": {seed}}[n.Name]...))
		awaitBody(t, restarted, "/health", `"cluster":"2 members"`)
	}
}

// Two nodes that never meet in gossip share Redis, where one has the leases of all conversations.
func TestLeasesOfAnotherDatabase(t *testing.T) {
	tier.More(t)
	database, redis := servers.Postgres(t), servers.Redis(t)
	proxy, proxied := network.ProxyURL(t, database)
	a := harness.Start(t, harness.ShortLease(harness.Postgres(proxied)), harness.Actors(true), harness.InCluster("a", redis))
	c := harness.Client(t, func(c *catbird.Config) { c.Attempts = 20 }, a.URL)
	groups := harness.NewGroups(t, c, 12, 2)
	proxy.Cut()
	copied := servers.CopyPostgres(t, database)
	proxy.Restore()
	x := harness.Start(t, harness.ShortLease(harness.Postgres(copied)), harness.Actors(true), harness.InCluster("x", redis))
	for _, g := range groups {
		if _, err := harness.Client(t, nil, x.URL).As(g.Members[0]).GetEpoch(t.Context(), g.ID); err != nil {
			t.Fatal(err)
		}
	}
	sendAndCheck(t, c, groups, database, copied)
}

// A standby is promoted, and one node stays connected to the primary, which nobody has stopped.
func TestPromotedStandbyBesideItsPrimary(t *testing.T) {
	tier.Long(t, "needs two PostgreSQL servers")
	primary, err := servers.StartPostgres()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(primary.Close)
	standby, err := primary.StartStandby()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(standby.Close)
	redis := servers.Redis(t)
	var nodes []*harness.Node
	var proxies []*network.Proxy
	var join []string
	for _, name := range []string{"a", "b", "c"} {
		proxy, proxied := network.ProxyURL(t, primary.URL())
		both := parseURL(t, proxied)
		both.Host += "," + parseURL(t, standby.URL()).Host
		both.RawQuery += "&target_session_attrs=read-write"
		n := harness.Start(t, harness.ShortLease(harness.Postgres(both.String())), harness.Actors(true), harness.InCluster(name, redis, join...))
		nodes, proxies, join = append(nodes, n), append(proxies, proxy), append(join, n.Server.GossipAddr())
	}
	c := harness.Client(t, func(c *catbird.Config) { c.Attempts = 20 }, nodes[2].URL)
	groups := harness.NewGroups(t, c, 12, 2)
	execSQL(t, primary.URL(), "ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()")
	if err := standby.Promote(); err != nil {
		t.Fatal(err)
	}

	proxies[0].Cut()
	awaitMismatch(t, nodes[0], "b, c")
	proxies[2].Cut()
	awaitMismatch(t, nodes[1], "a, c")
	awaitBody(t, nodes[0], "/health/ready", `"ready":true`)
	sendAndCheck(t, c, groups, standby.URL(), primary.URL())

	proxies[1].Cut()
	awaitBody(t, nodes[1], "/health/ready", `"ready":true`)
}

// sendAndCheck sends a message to each group, and checks that only database has them.
func sendAndCheck(t *testing.T, c *catbird.Client, groups []*harness.Group, database, other string) {
	t.Helper()
	for _, g := range groups {
		send(t, c, g, "acknowledged")
	}
	const sent = "SELECT FROM messages WHERE ciphertext = 'acknowledged'"
	if right, wrong := execSQL(t, database, sent), execSQL(t, other, sent); right != int64(len(groups)) || wrong != 0 {
		t.Fatalf("of %d acknowledged messages, the cluster's database has %d and the other one %d", len(groups), right, wrong)
	}
}

// awaitMismatch waits until n reports that it uses another database than the named nodes.
func awaitMismatch(t *testing.T, n *harness.Node, nodes string) {
	t.Helper()
	awaitBody(t, n, "/health", nodes+"): correct DATABASE_URL")
	for _, path := range []string{"/health", "/health/ready", "/xrpc/_health"} {
		if status, _, body := harness.Get(t, n.URL+path); status != http.StatusServiceUnavailable {
			t.Errorf("%s of node %s returned %d %s", path, n.Name, status, body)
		}
	}
	if state := n.Server.State(); state != server.Joining {
		t.Errorf("node %s is %v", n.Name, state)
	}
	awaitBody(t, n, "/metrics", "\ncluster_database_mismatch 1\n")
	harness.Await(t, "the log line of node "+n.Name, func() bool {
		return n.Logged("this node does not use the database of its cluster")
	})
}

func awaitBody(t *testing.T, n *harness.Node, path, text string) {
	t.Helper()
	harness.Await(t, fmt.Sprintf("%q in %s of node %s", text, path, n.Name), func() bool {
		_, _, body := harness.Get(t, n.URL+path)
		return strings.Contains(body, text)
	})
}
