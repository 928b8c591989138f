package main

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/router/admin"
	"catbird/server"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
)

const (
	settingOff = "ENABLE_ACTOR_SYSTEM=false"
	turnOff    = "flags set --all --actor-system=false"
	turnOn     = "flags set --all --actor-system"
)

// operatedCluster is a cluster whose nodes have actors on, unless they are started with another setting.
type operatedCluster struct {
	*harness.Cluster
	t *testing.T
}

func startOperatedCluster(t *testing.T, database string, names ...string) operatedCluster {
	c := operatedCluster{harness.NewCluster(harness.Config{Env: []string{
		"DATABASE_URL=" + database, "DATABASE_MAX_CONNECTIONS=8", "REDIS_URL=" + servers.Redis(t),
		"ENABLE_ACTOR_SYSTEM=true", "LEASE_TTL=2s", "RATE_LIMIT_RPS=0",
	}}), t}
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	for _, name := range names {
		c.start(name)
	}
	return c
}

// start starts or restarts a node with an empty DATA_DIR, and waits until all nodes see the same members.
func (c operatedCluster) start(name string, env ...string) *harness.Node {
	c.t.Helper()
	if _, err := c.Node(name); err == nil {
		c.stop(name)
	}
	n, err := c.Start(c.t.Context(), harness.NodeConfig{Name: name, Env: append(env, "DATA_DIR="+c.t.TempDir())})
	if err != nil {
		c.t.Fatal(err)
	}
	harness.Await(c.t, "all nodes to see "+name, func() bool {
		for _, other := range c.Names() {
			v, err := c.Admin(other).Cluster(c.t.Context())
			if err != nil || len(v.Members) != len(c.Names()) {
				return false
			}
			for _, m := range v.Members {
				if m.Name == name && m.Address != n.InternalAddr() {
					return false
				}
			}
		}
		return true
	})
	return n
}

func (c operatedCluster) stop(name string) {
	c.t.Helper()
	if _, err := c.Stop(c.t.Context(), name); err != nil {
		c.t.Fatal(err)
	}
}

// run runs a command at the first node.
func (c operatedCluster) run(command string, wantCode int, want ...string) {
	c.t.Helper()
	runAt(c.t, c.Nodes()[0], command, wantCode, want...)
}

// runAt runs a command, and checks its exit code and that it prints each of want.
func runAt(t *testing.T, n *harness.Node, command string, wantCode int, want ...string) {
	t.Helper()
	code, out, stderr := runTool(t, append(strings.Fields(command), "--node=https://"+n.InternalAddr())...)
	if code != wantCode {
		t.Fatalf("%s: exit code %d, want %d:\n%s%s", command, code, wantCode, out, stderr)
	}
	for _, text := range want {
		if !strings.Contains(out+stderr, text) {
			t.Fatalf("%s did not print %q:\n%s%s", command, text, out, stderr)
		}
	}
}

func statusOf(t *testing.T, n *harness.Node) admin.Status {
	t.Helper()
	_, out, stderr := runTool(t, "api", "GET", "/node", "--node=https://"+n.InternalAddr())
	var s admin.Status
	if err := json.Unmarshal([]byte(out), &s); err != nil {
		t.Fatalf("the status of %s: %v: %s", n.Name, err, stderr)
	}
	return s
}

func expectActors(t *testing.T, on bool, when string, nodes ...*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		if s := statusOf(t, n); s.ActorsEnabled != on || !on && s.ActiveActors > 0 {
			t.Fatalf("%s: %s has %+v, want actors on: %v", when, n.Name, s, on)
		}
	}
}

// sendToEach sends a message to each group.
func sendToEach(t *testing.T, c *catbird.Client, groups []*harness.Group) {
	t.Helper()
	for _, g := range groups {
		if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")}); err != nil {
			t.Fatal(err)
		}
	}
}

func TestRollbackStays(t *testing.T) {
	c := startOperatedCluster(t, servers.Postgres(t), "a", "b")
	c.run(turnOff, exitOK, "a     off", "b     off")
	b := c.start("b")
	expectActors(t, false, "restarted or new", b, c.start("c"))
	client := c.Client(t, "b")
	sendToEach(t, client, harness.NewGroups(t, client, 4, 2))
	expectActors(t, false, "after requests", c.Nodes()...)
	for _, n := range c.Nodes() {
		if !n.Logged("actors are off because of a rollback") {
			t.Errorf("%s has not logged why its actors are off", n.Name)
		}
	}
	harness.Await(t, "a to see that c's actors are off", func() bool {
		v, err := c.Admin("a").Cluster(t.Context())
		return err == nil && !v.Members[1].ActorsEnabled && !v.Members[2].ActorsEnabled
	})
	c.run("nodes", exitOK, "a: actors are off because of the rollback of 2", "b: actors are off", "c: actors are off", turnOn)
	c.stop("c")

	// Neither of these commands ends the rollback.
	c.run("flags set --all --rollout-percent=50", exitOK, "a     off")
	c.run("flags set --actor-system", exitOK, "actor system  on", "a restart turns actors off again")

	if !c.start("b", settingOff).Logged("the rollback has ended for this node") {
		t.Error("b has not logged that its settings have taken over")
	}
	expectActors(t, true, "turned off and on by the setting", c.start("b"))
	c.run("nodes", exitOK, "b: its settings decide")
	expectActors(t, false, "restarted after a trial, and after the settings of another node took over", c.start("a"))

	c.run(turnOff, exitOK)
	c.stop("a")
	expectActors(t, false, "restarted alone after a second rollback", c.start("b"))

	c.run(turnOn, exitOK, "b     on")
	expectActors(t, true, "started after the rollback", c.start("a"))
	if s := statusOf(t, c.Nodes()[0]); s.Rollback != nil {
		t.Errorf("the rollback has not ended: %+v", s.Rollback)
	}
}

func TestRollbackWithoutTheDatabase(t *testing.T) {
	database := servers.Postgres(t)
	proxy, proxied := network.ProxyURL(t, database)
	c := startOperatedCluster(t, proxied, "a", "b")
	defer proxy.Restore()
	client := c.Client(t, "a")
	groups := harness.NewGroups(t, client, 8, 2)
	sendToEach(t, client, groups) // so that there are claims, which cannot be released

	proxy.Cut()
	c.run(turnOff, exitOK, "a     off", "b     off", "has not stored the rollback yet")
	expectActors(t, false, "without the database", c.Nodes()...)
	c.run(turnOn, exitFailure, "flags changed on 0 of 2 nodes")
	c.run("flags get", exitOK, "actor system  off", "not stored yet")
	harness.Await(t, "gossip to spread the flags", func() bool {
		v, err := c.Admin("a").Cluster(t.Context())
		return err == nil && !v.Members[1].ActorsEnabled
	})

	// This node reaches the database before the others can store anything.
	expectActors(t, false, "new while the rollback is not stored", c.start("c", "DATABASE_URL="+database))
	proxy.Restore()
	harness.Await(t, "a and b to be ready", func() bool { return c.CheckReady(t.Context(), "a") == nil && c.CheckReady(t.Context(), "b") == nil })
	sendToEach(t, harness.Client(t, func(cfg *catbird.Config) { cfg.Attempts = 0 }, c.Nodes()[0].URL), groups)
}

// A single node has no other node that could keep the rollback for it.
func TestRollbackIsStoredWhenTheDatabaseReturns(t *testing.T) {
	database := servers.Postgres(t)
	proxy, proxied := network.ProxyURL(t, database)
	n := startPolling(t, harness.ShortLease(harness.Postgres(proxied)))
	defer proxy.Restore()
	proxy.Cut()
	runAt(t, n, turnOff, exitOK, "has not stored the rollback yet")
	proxy.Restore()
	harness.Await(t, "the rollback to be stored", func() bool { return !statusOf(t, n).Rollback.Unsaved })
	expectActors(t, false, "new after the outage", startPolling(t, harness.Postgres(database)))
}

// startPolling starts a node with actors that reads the rollback often.
func startPolling(t *testing.T, options ...harness.Option) *harness.Node {
	return harness.StartWithOptions(t, server.Options{
		Config: harness.Settings(append([]harness.Option{harness.Actors(true)}, options...)...), Logger: harness.Logger(t), ModerationInterval: 20 * time.Millisecond,
	})
}

func TestRollbackReachesANodeThatMissedTheCommand(t *testing.T) {
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	a := startPolling(t, database, harness.InCluster("a", redis))
	b := startPolling(t, database, harness.InCluster("b", redis, a.GossipAddr()))
	sendOnlyToA := func(on bool) {
		t.Helper()
		if _, err := a.Admin(t).ChangeFlags(t.Context(), admin.FlagChange{ActorSystem: &on, All: time.Now()}); err != nil {
			t.Fatal(err)
		}
		harness.Await(t, "b to read the change", func() bool {
			s := statusOf(t, b)
			return on && s.Rollback == nil || !on && s.Rollback != nil && !s.ActorsEnabled
		})
	}
	sendOnlyToA(false)
	sendOnlyToA(true)
	expectActors(t, false, "after an end that it has missed", b)

	sendOnlyToA(false)
	runAt(t, b, "flags set --actor-system", exitOK)
	sendOnlyToA(true)
	expectActors(t, true, "after a trial during a rollback", b)
}

func TestRollbackStaysWithTheEmbeddedDatabase(t *testing.T) {
	database := harness.SQLite(t)
	n := harness.Start(t, database, harness.Actors(true))
	restart := func(setting, want bool, when string) {
		t.Helper()
		if err := n.Server.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		n = harness.Start(t, database, harness.Actors(setting))
		expectActors(t, want, when, n)
	}
	restart(false, false, "turned off by the setting")
	restart(true, true, "turned on by the setting")
	runAt(t, n, "flags set --actor-system=false", exitOK)
	restart(true, true, "restarted after a change without --all")

	runAt(t, n, turnOff, exitOK)
	restart(true, false, "restarted after a rollback")
	restart(false, false, "turned off by the setting after a rollback")
	restart(true, true, "turned on by the setting after a rollback")
}

func TestRollbackPassesAFailedNode(t *testing.T) {
	working := startFakeNode(t, "c", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(admin.Flags{RolloutPercent: 100, Rollback: &admin.Rollback{At: time.Now()}})
	})
	failing := startFakeNode(t, "b", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	entry := startFakeNode(t, "a", func(w http.ResponseWriter, _ *http.Request) {
		_ = json.NewEncoder(w).Encode(admin.ClusterView{Node: "a", Members: []admin.Member{
			{Name: "b", Address: strings.TrimPrefix(failing, "https://")}, {Name: "c", Address: strings.TrimPrefix(working, "https://")},
		}})
	})
	code, out, stderr := runTool(t, append(strings.Fields(turnOff), "--node="+entry)...)
	if code != exitFailure || !strings.Contains(out, "c     off") || !strings.Contains(stderr, "flags changed on 1 of 2 nodes: node b") {
		t.Errorf("exit code %d, printed:\n%s%s", code, out, stderr)
	}
}
