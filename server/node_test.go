package server_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"strings"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestHealth(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		n := harness.Start(t, database, harness.Actors(true), func(c *config.Config) { c.Actors.RolloutPercent = 50 })
		status, _, body := harness.Get(t, n.URL+"/health")
		var h struct {
			Status, Database, Version string
			Checks                    struct {
				Database, Redis, Cluster string
				Actors                   struct {
					Enabled        bool
					RolloutPercent int
					Max            int
				}
			}
		}
		if err := json.Unmarshal([]byte(body), &h); err != nil || status != 200 {
			t.Fatalf("/health returned %d %s", status, body)
		}
		if h.Status != "healthy" || h.Database != "connected" || h.Version == "" || h.Checks.Database != "healthy" ||
			h.Checks.Redis == "" || h.Checks.Cluster == "" || !h.Checks.Actors.Enabled || h.Checks.Actors.RolloutPercent != 50 {
			t.Errorf("/health = %s", body)
		}
		if status, _, body := harness.Get(t, n.URL+"/health/live"); status != 200 {
			t.Errorf("/health/live returned %d %s", status, body)
		}
		var ready struct {
			Ready  bool
			Checks map[string]bool
		}
		status, _, body = harness.Get(t, n.URL+"/health/ready")
		if err := json.Unmarshal([]byte(body), &ready); err != nil || status != 200 || !ready.Ready || !ready.Checks["database"] {
			t.Errorf("/health/ready returned %d %s", status, body)
		}
		if status, _, body := harness.Get(t, n.URL+"/nothing/here"); status != 404 || !strings.Contains(body, "MethodNotFound") {
			t.Errorf("an unknown path returned %d %s", status, body)
		}
	})
}

// Dashboards and alerts depend on these names. The series exist before the first event.
func TestMetrics(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}}); err != nil {
		t.Fatal(err)
	}
	status, _, body := harness.Get(t, n.URL+"/metrics")
	if status != 200 {
		t.Fatalf("/metrics returned %d", status)
	}
	for _, name := range []string{
		"actor_registry_active_actors 1", "actor_message_duration_seconds_bucket{message_type=", "actor_messages_total",
		"actor_spawns_total 1", "actor_spawn_failures_total 0", "actor_stops_total{reason=", "actor_flag_changes_total 0", "actor_rollout_percent 100",
		"actor_errors_total{error_type=", "actor_mailbox_size", "db_pool_connections_active", "db_pool_connections_idle",
		"db_pool_connections_max", "db_pool_waits_total", "http_requests_total{", "http_connections_open", "node_ready 1",
		"session_renewals_total{", "housekeeping_runs_total{", "catbird_build_info{", "go_goroutines",
	} {
		if !strings.Contains(body, "\n"+name) {
			t.Errorf("metric %q is missing", name)
		}
	}
}

func TestAdminAPI(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	c, admin := harness.Client(t, nil, n.URL), n.Admin(t)
	g := harness.NewGroup(t, c, 2)
	ctx := t.Context()
	if _, err := c.As(g.Members[0]).SendMessage(ctx, catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}}); err != nil {
		t.Fatal(err)
	}
	page, err := admin.Actors(ctx, 10, "")
	if err != nil || len(page.Actors) != 1 || page.Actors[0].Convo != g.ID || page.Actors[0].Seq != 1 || page.Actors[0].Fence < 1 {
		t.Errorf("actors = %+v, %v", page, err)
	}
	o, err := admin.Conversation(ctx, strings.ToUpper(g.ID))
	if err != nil || o.ID != g.ID || o.Seq != 1 || len(o.Members) != 2 {
		t.Errorf("overview = %+v, %v", o, err)
	}
	off, percent := false, 30
	f, err := admin.SetFlags(ctx, &off, &percent)
	if err != nil || f.ActorSystem || f.RolloutPercent != 30 {
		t.Errorf("flags = %+v, %v", f, err)
	}
	if page, err := admin.Actors(ctx, 10, ""); err != nil || len(page.Actors) != 0 {
		t.Errorf("with actors off: actors = %+v, %v, want none", page, err)
	}
	for _, want := range []string{"\nactor_flag_changes_total 1\n", "\nactor_rollout_percent 0\n"} {
		if _, _, body := harness.Get(t, n.URL+"/metrics"); !strings.Contains(body, want) {
			t.Errorf("after the flags were changed, %q is missing from the metrics", want)
		}
	}
	checkIntegrity(t, n)
}

func TestAdminAPIRequiresACertificate(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Cluster.Secret = harness.ClusterSecret })
	for _, path := range []string{"/flags", "/actors", "/integrity", "/conversations/ab"} {
		if status, _, body := harness.Get(t, "http://"+n.InternalAddr()+path); status != http.StatusBadRequest {
			t.Errorf("%s over plain HTTP: %d %s", path, status, body)
		}
		if status, _, _ := harness.Get(t, "https://"+n.InternalAddr()+path); status != 0 {
			t.Errorf("%s without a certificate: %d", path, status)
		}
	}
	if status, _, _ := harness.Get(t, n.URL+"/flags"); status != http.StatusNotFound {
		t.Errorf("the client port serves the admin API: %d", status)
	}
}

// A draining node is not ready and closes client connections, but still serves every request.
func TestDrainWithoutStop(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	if d, err := n.Admin(t).ForceDrain(t.Context()); err != nil || !d.Draining {
		t.Fatalf("drain = %+v, %v", d, err)
	}
	for path, want := range map[string]int{"/health/ready": 503, "/health": 200, "/xrpc/" + catbird.Prefix + "getConvos": 401} {
		conn := dialNode(t, n)
		write(t, conn, "GET "+path+" HTTP/1.1\r\nHost: x\r\n\r\n")
		resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
		if err != nil {
			t.Fatal(err)
		}
		if resp.StatusCode != want || !resp.Close {
			t.Errorf("%s returned %d and keeps the connection %v, want %d and a closed connection", path, resp.StatusCode, !resp.Close, want)
		}
		resp.Body.Close()
	}
	if status, _, _ := harness.Get(t, n.URL+"/health/live"); status != 200 {
		t.Errorf("/health/live returned %d", status)
	}
	ledger := harness.NewLedger()
	for range 5 {
		if _, err := ledger.SendMessage(t.Context(), c, g, g.Members[0], 0); err != nil {
			t.Errorf("a draining node does not serve: %v", err)
		}
	}
	ledger.Verify(t, c)
	if n.Server.State() != server.Leaving {
		t.Errorf("state = %v, want leaving", n.Server.State())
	}
}

// Everything that was acknowledged before or during a shutdown is stored, and every request gets a
// response.
func TestStopUnderLoad(t *testing.T) {
	harness.ForEachCombination(t, func(t *testing.T, node harness.Option) {
		n := harness.Start(t, node)
		load := harness.StartLoad(t, workload.Config{BaseURLs: []string{n.URL}, Conversations: 8, Members: 3})
		load.AwaitMore(t, 200)
		if err := n.Server.Stop(t.Context()); err != nil {
			t.Errorf("stopping: %v", err)
		}
		load.Stop()
		restarted := harness.Start(t, node)
		load.CheckErrors(t, harness.Unreachable, conversation.Draining)
		load.Verify(t, harness.Client(t, nil, restarted.URL))
		checkIntegrity(t, restarted)
	})
}

func TestFlagsChangeUnderLoad(t *testing.T) {
	tier.More(t)
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		n := harness.Start(t, database, harness.Actors(false))
		c := harness.Client(t, nil, n.URL)
		load := harness.StartLoad(t, workload.Config{BaseURLs: []string{n.URL}, Conversations: 6, Members: 3})
		admin := n.Admin(t)
		for i := range 12 {
			on, percent := i%2 == 0, []int{100, 40, 100}[i%3]
			if _, err := admin.SetFlags(t.Context(), &on, &percent); err != nil {
				t.Errorf("setting flags: %v", err)
			}
			load.AwaitMore(t, 20)
		}
		load.Stop()
		load.CheckErrors(t)
		load.Verify(t, c)
		checkIntegrity(t, n)
	})
}

// Two nodes that are not in one cluster may use one database, with different flags.
func TestTwoServersOnOneDatabase(t *testing.T) {
	tier.More(t)
	for _, flags := range [][2]bool{{true, true}, {true, false}, {false, false}} {
		t.Run(map[bool]string{true: "on", false: "off"}[flags[0]]+" and "+map[bool]string{true: "on", false: "off"}[flags[1]], func(t *testing.T) {
			database := harness.ShortLease(harness.Postgres(servers.Postgres(t)))
			named := func(name string) harness.Option {
				return func(c *config.Config) { c.Cluster.NodeName = name }
			}
			a := harness.Start(t, database, harness.Actors(flags[0]), named("a"))
			b := harness.Start(t, database, harness.Actors(flags[1]), named("b"))
			load := harness.StartLoad(t, workload.Config{BaseURLs: []string{a.URL, b.URL}, Conversations: 4, Members: 3, Clients: 8})
			load.AwaitMore(t, 200)
			load.Stop()
			load.CheckErrors(t)
			load.Verify(t, harness.Client(t, nil, b.URL))
			checkIntegrity(t, a)
		})
	}
}

func TestNewErrors(t *testing.T) {
	for name, change := range map[string]harness.Option{
		"DATA_DIR":      func(c *config.Config) { c.Database.DataDir = "/proc/nowhere" },
		"DATABASE_URL":  func(c *config.Config) { c.Database.URL = "postgresql://h:port/x" },
		"INTERNAL_PORT": func(c *config.Config) { c.Server.Port, c.Server.InternalPort = 1234, 1234 },
	} {
		t.Run(name, func(t *testing.T) {
			cfg := harness.Settings(harness.SQLite(t), change)
			a, err := server.New(t.Context(), server.Options{Config: cfg, Logger: harness.Logger(t)})
			if err == nil {
				t.Error(errors.Join(errors.New("New succeeded"), a.Stop(t.Context())))
			} else if !strings.Contains(err.Error(), name) {
				t.Errorf("the error does not name %s: %v", name, err)
			}
		})
	}
}

// A failed start closes everything that it has opened, so that the next one succeeds.
func TestFailedStartReleasesEverything(t *testing.T) {
	dir := t.TempDir()
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	cfg := harness.Settings(harness.DataDir(dir), func(c *config.Config) {
		c.Server.Port = taken.Addr().(*net.TCPAddr).Port
	})
	a, err := server.New(t.Context(), server.Options{Config: cfg, Logger: harness.Logger(t)})
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Start(t.Context()); err == nil || !strings.Contains(err.Error(), "SERVER_PORT") {
		t.Errorf("err = %v, want one that names SERVER_PORT", err)
	}
	if a.State() != server.Gone {
		t.Errorf("state = %v, want gone", a.State())
	}
	harness.Start(t, harness.DataDir(dir))
}

func TestRunReturnsWhenCanceled(t *testing.T) {
	a, err := server.New(t.Context(), server.Options{Config: harness.Settings(harness.SQLite(t)), Logger: harness.Logger(t)})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	ran := make(chan error, 1)
	go func() { ran <- a.Run(ctx) }()
	select {
	case <-a.Ready():
	case err := <-ran:
		t.Fatalf("Run returned early: %v", err)
	}
	cancel()
	if err := <-ran; err != nil {
		t.Errorf("Run returned %v", err)
	}
	if err := a.Stop(t.Context()); err != nil {
		t.Errorf("a second stop: %v", err)
	}
}

func TestStopWithoutStart(t *testing.T) {
	dir := t.TempDir()
	a, err := server.New(t.Context(), server.Options{Config: harness.Settings(harness.DataDir(dir)), Logger: harness.Logger(t)})
	if err != nil {
		t.Fatal(err)
	}
	if err := a.Stop(t.Context()); err != nil {
		t.Errorf("stopping: %v", err)
	}
	harness.Start(t, harness.DataDir(dir)) // the database is not locked
}
