package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/internal/ctxwait"
	"catbird/server/status"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

const (
	wrongSecret = "YW5vdGhlciBzZWNyZXQgZm9yIHRlc3RzIGFsb25lLCAzMiBieXRlcyBhbmQgbW9yZQ=="
	// findWithin is how long status may take to show a fault.
	findWithin = 30 * time.Second
)

// processes is a cluster whose nodes are processes.
type processes struct {
	*harness.Cluster
	t        *testing.T
	database string
}

func startProcesses(t *testing.T, env ...string) processes {
	database := servers.Postgres(t)
	env = append(env, "DATABASE_URL="+database, "DATABASE_MAX_CONNECTIONS=5", "REDIS_URL="+servers.Redis(t),
		"ENABLE_ACTOR_SYSTEM=true", "DATA_DIR="+t.TempDir())
	return processes{harness.StartProcesses(t, harness.Config{Env: env, LogDir: t.ArtifactDir()}), t, database}
}

func (p processes) execSQL(sql string) {
	p.t.Helper()
	conn, err := pgx.Connect(p.t.Context(), p.database)
	if err != nil {
		p.t.Fatal(err)
	}
	defer conn.Close(p.t.Context())
	if _, err := conn.Exec(p.t.Context(), sql); err != nil {
		p.t.Fatal(err)
	}
}

func (p processes) launch(name string, env ...string) *harness.Node {
	p.t.Helper()
	return p.Launch(p.t, harness.NodeConfig{Name: name, Env: env})
}

func (p processes) start(name string, env ...string) *harness.Node {
	p.t.Helper()
	n := p.launch(name, env...)
	p.awaitReady(n)
	return n
}

func (p processes) must(_ *harness.Node, err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p processes) stop(name string) { p.t.Helper(); p.must(p.Stop(p.t.Context(), name)) }

func (p processes) signal(n *harness.Node, s syscall.Signal) {
	if err := n.Signal(s); err != nil {
		p.t.Error(err)
	}
}

func (p processes) isReady(n *harness.Node) bool {
	code, _, _ := harness.Get(p.t, n.URL+"/health/ready")
	return code == http.StatusOK
}

func (p processes) awaitReady(nodes ...*harness.Node) {
	p.t.Helper()
	for _, n := range nodes {
		harness.Await(p.t, n.Name+" to be ready", func() bool { return p.isReady(n) })
	}
}

// awaitWaiting waits until n is not ready because of exactly these nodes.
func (p processes) awaitWaiting(n *harness.Node, others string) {
	p.t.Helper()
	p.awaitPage(n, "/health", "has met none of the nodes that use its database ("+others+")")
	if p.isReady(n) {
		p.t.Fatalf("%s is ready", n.Name)
	}
}

func (p processes) awaitPage(n *harness.Node, path, want string) {
	p.t.Helper()
	harness.Await(p.t, fmt.Sprintf("%s in %s of %s", want, path, n.Name), func() bool {
		_, _, body := harness.Get(p.t, n.URL+path)
		return strings.Contains(body, want)
	})
}

// run runs the tool against n.
func (p processes) run(n *harness.Node, args ...string) (code int, output string) {
	secret := harness.ClusterSecret
	if n.Name == "wrong" {
		secret = wrongSecret
	}
	code, out, stderr := runTool(p.t, append(args, "--node=https://"+n.InternalAddr(), "--secret="+secret)...)
	return code, out + stderr
}

// expect waits until status on each node has this exit code, and exactly one finding about the cluster for each pattern.
func (p processes) expect(since time.Time, on []*harness.Node, wantCode int, patterns ...string) {
	p.t.Helper()
	for _, n := range on {
		for {
			code, out := p.run(n, "status", "--json")
			var report status.Report
			if err := json.Unmarshal([]byte(out), &report); err != nil {
				p.t.Fatalf("status on %s: %v: %s", n.Name, err, out)
			}
			var got []string
			for _, f := range report.Findings {
				if f.Check == "cluster" && f.State != status.OK {
					got = append(got, fmt.Sprintf("%s: %s %s", f.State, f.Text, f.Advice))
				}
			}
			if strings.Contains(out, wrongSecret) || strings.Contains(out, "hunter2") {
				p.t.Fatalf("status shows a secret: %s", out)
			}
			if code == wantCode && slices.EqualFunc(patterns, got, func(pattern, s string) bool { return regexp.MustCompile(pattern).MatchString(s) }) {
				p.t.Logf("after %v on %s: %q", time.Since(since).Round(time.Second), n.Name, got)
				break
			}
			if time.Since(since) > findWithin || !ctxwait.Sleep(p.t.Context(), 500*time.Millisecond) {
				p.t.Fatalf("status on %s exits with %d, want %d and %q:\n%s", n.Name, code, wantCode, patterns, out)
			}
		}
	}
}

// expectListed checks that nodes and the metrics of n show a problem of the node name.
func (p processes) expectListed(n *harness.Node, name, state, kind string) {
	p.t.Helper()
	if _, out := p.run(n, "nodes"); !regexp.MustCompile(fmt.Sprintf(`(?ms)^%s +%s +%s .*^Node %[1]s `, name, state, kind)).MatchString(out) {
		p.t.Errorf("nodes does not show that %s is %s and %s:\n%s", name, state, kind, out)
	}
	p.awaitPage(n, "/metrics", fmt.Sprintf("cluster_problems{kind=%q,peer=%q} 1", kind, name))
}

func TestStatusFindsEachFault(t *testing.T) {
	tier.Long(t, "each fault must last for up to 20 seconds")
	p := startProcesses(t)
	a, b, c := p.start("a"), p.start("b"), p.start("c")
	both := []*harness.Node{a, b}
	p.expect(time.Now(), both, exitOK)

	t.Log("flags differ")
	p.run(c, "flags", "set", "--actor-system=false")
	p.expect(time.Now(), both, exitOK, "^note: The flags differ: actors serve 100% on a, b; actors are off on c. .*catbirdctl flags set")
	if _, _, metrics := harness.Get(t, a.URL+"/metrics"); regexp.MustCompile(`(?m)^cluster_problems.* 1$`).MatchString(metrics) {
		t.Error("different flags are a problem in the metrics")
	}

	t.Log("a rollback")
	p.run(a, "flags", "set", "--all", "--actor-system=false")
	p.expect(time.Now(), both, exitOK, "^note: Actors are off on all nodes because of the rollback .*flags set --all --actor-system$")
	p.run(a, "flags", "set", "--all", "--actor-system")

	t.Log("a node is drained and then killed, and another is scaled away")
	p.run(a, "drain", "c")
	p.expect(time.Now(), []*harness.Node{a, c}, exitOK, "^note: Node c is drained.*catbirdctl drain --undo c$")
	p.start("d")
	p.stop("d")
	p.must(p.Kill("c"))
	harness.Await(t, "c to leave the list", func() bool { _, out := p.run(a, "nodes"); return !strings.Contains(out, "\nc ") })
	p.expect(time.Now(), both, exitOK)

	t.Log("a node dies")
	p.start("c")
	p.must(p.Kill("c"))
	const died = "^problem: Node c has died.*catbirdctl forget c$"
	p.expect(time.Now(), both, exitCheckFailed, died)
	p.expectListed(a, "c", "gone", "died")
	p.expect(time.Now(), []*harness.Node{p.start("d")}, exitCheckFailed, died) // d has never seen c
	p.stop("d")
	if code, out := p.run(a, "forget", "b"); code != exitFailure || !strings.Contains(out, "no node of that name has died") {
		t.Errorf("forgetting a running node: exit code %d: %s", code, out)
	}
	p.run(a, "forget", "c")
	p.expect(time.Now(), both, exitOK)

	t.Log("a node with other settings keeps dying")
	for range 3 {
		p.start("c", "MESSAGE_RETENTION=2h")
		p.must(p.Kill("c"))
	}
	p.start("c", "MESSAGE_RETENTION=2h")
	p.expect(time.Now(), both, exitCheckFailed, "^problem: Node c keeps dying: .* 3 times .*catbirdctl forget c$", "^problem: Node c has settings")
	p.expectListed(a, "c", "ready", "died")
	p.stop("c")
	p.expect(time.Now(), both, exitOK)

	t.Log("a node has another secret, and one cannot reach the gossip port")
	firewall, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0") // never responds
	if err != nil {
		t.Fatal(err)
	}
	defer firewall.Close()
	// The addresses in the reports must lead to the firewall too.
	p.execSQL(`CREATE FUNCTION block() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			NEW.report = regexp_replace(NEW.report, '"gossip":"[^"]*"', '"gossip":"` + firewall.Addr().String() + `"'); RETURN NEW; END $$;
		CREATE TRIGGER block BEFORE UPDATE ON catbird_sessions FOR EACH ROW EXECUTE FUNCTION block();
		UPDATE catbird_sessions SET report = report`)
	began := time.Now()
	wrong := p.launch("wrong", "CLUSTER_SECRET="+wrongSecret)
	blocked := p.launch("blocked", "GOSSIP_JOIN="+firewall.Addr().String())
	isolated := []string{
		"^problem: Node wrong is not ready, because it cannot join a, b: it has another CLUSTER_SECRET. .*systemctl restart",
		"^problem: Node blocked is not ready, because it cannot join a, b: it cannot reach their gossip port. .*catbirdctl nodes",
	}
	p.expect(began, both, exitCheckFailed, isolated...)
	for _, n := range []*harness.Node{wrong, blocked} {
		p.expect(began, []*harness.Node{n}, exitCheckFailed, append(isolated, "^problem: Node "+n.Name+": .* has met none")...)
		p.expectListed(a, n.Name, "joining", "isolated")
		p.awaitWaiting(n, "a, b")
	}
	p.stop("wrong")
	p.stop("blocked")
	p.execSQL("DROP TRIGGER block ON catbird_sessions")

	t.Log("a node can connect to the others, but its own gossip port is blocked")
	dropped, err := new(net.ListenConfig).ListenPacket(t.Context(), "udp", firewall.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dropped.Close() }()
	_, port, _ := net.SplitHostPort(firewall.Addr().String())
	began = time.Now()
	unreachable := p.start("unreachable", "GOSSIP_HOST=127.0.0.2", "GOSSIP_ADVERTISE=127.0.0.1", "GOSSIP_PORT="+port)
	p.expect(began, []*harness.Node{a, b, unreachable}, exitCheckFailed,
		"^problem: Node unreachable serves apart from a, b: they cannot reach its gossip port. .*GOSSIP_ADVERTISE")
	p.expectListed(a, "unreachable", "ready", "isolated")
	p.stop("unreachable")

	t.Log("a rotation begins")
	p.start("c", "CLUSTER_SECRET="+harness.ClusterSecret+","+wrongSecret)
	p.expect(time.Now(), both, exitOK, "^note: A rolling restart is changing CLUSTER_SECRET")
	p.stop("c")

	t.Log("a node has other settings")
	began = time.Now()
	p.start("c", "MESSAGE_RETENTION=2h", "JWT_SECRET="+strings.Repeat("hunter2", 5))
	p.expect(began, both, exitOK,
		`^note: A rolling restart is changing JWT_SECRET .one value on a, b; another value on c., MESSAGE_RETENTION ."1 year" on a, b; "2 hours" on c`)
	p.expect(began, both, exitCheckFailed,
		`^problem: Node c has .* JWT_SECRET is not the same as on a, b. MESSAGE_RETENTION is "2 hours", but "1 year" on a, b. .*systemctl restart`)
	p.expectListed(a, "c", "ready", "settings")
	p.stop("c")

	t.Log("a node is paused for 1.2 s of every 1.6")
	c = p.start("c")
	ctx, resume := context.WithCancel(t.Context())
	var pausing sync.WaitGroup
	defer pausing.Wait()
	defer resume()
	pausing.Go(func() {
		for ctxwait.Sleep(ctx, 400*time.Millisecond) {
			p.signal(c, syscall.SIGSTOP)
			ctxwait.Sleep(ctx, 1200*time.Millisecond)
			p.signal(c, syscall.SIGCONT)
		}
	})
	p.expect(time.Now(), both, exitCheckFailed, `^problem: Node c was paused for \d+% .*catbirdctl drain c$`)
	p.expectListed(a, "c", "ready", "paused")
}

func TestStatusComparesThePoolsWithTheServer(t *testing.T) {
	tier.More(t)
	t.Parallel()
	p := startProcesses(t)
	p.execSQL(`DO $$ BEGIN EXECUTE format('ALTER DATABASE %I CONNECTION LIMIT 9', current_database()); END $$`)
	single, err := p.Start(t.Context(), harness.NodeConfig{Name: "single", Env: []string{"REDIS_URL=", "DATABASE_MAX_CONNECTIONS=10"}})
	p.must(single, err)
	p.expect(time.Now(), []*harness.Node{single}, exitOK, "^note: DATABASE_MAX_CONNECTIONS adds up to 10 on single, but PostgreSQL accepts only 9")
	p.stop("single")
	nodes := []*harness.Node{p.start("a"), p.start("b")}
	p.expect(time.Now(), nodes, exitOK, "^note: DATABASE_MAX_CONNECTIONS adds up to 10 on a, b, but PostgreSQL accepts only 9.*max_connections")
}

func TestReadinessBesideAWrongNode(t *testing.T) {
	t.Parallel()
	p := startProcesses(t, "LEASE_TTL=1m")
	const secret = "CLUSTER_SECRET=" + wrongSecret

	t.Log("a new cluster starts, although a wrong node is the oldest")
	p.start("wrong", secret)
	a := p.launch("a")
	p.awaitWaiting(a, "wrong")
	b := p.launch("b", "GOSSIP_JOIN=")
	c := p.launch("c")
	p.awaitReady(a, b, c)
	p.stop("wrong")

	t.Log("the youngest node stays ready when it loses the others, whose sessions are still live")
	p.signal(a, syscall.SIGSTOP)
	p.signal(b, syscall.SIGSTOP)
	harness.Await(t, "c to be alone", func() bool { return c.Logged("lost contact with all other nodes") })
	if _, out := p.run(c, "nodes"); strings.Count(out, "not a member") != 2 || !p.isReady(c) {
		t.Errorf("c must be ready, and list the others:\n%s", out)
	}
	p.signal(a, syscall.SIGCONT)
	p.signal(b, syscall.SIGCONT)
	p.stop("a")
	p.stop("b")

	t.Log("a wrong node keeps waiting when restarts have made it the oldest")
	wrong := p.launch("wrong", secret)
	p.awaitWaiting(wrong, "c")
	p.start("a")
	p.stop("c")
	p.awaitWaiting(wrong, "a")

	t.Log("it serves when it is the only node, but keeps no good one out")
	p.stop("a")
	p.awaitReady(wrong)
	p.start("a")
}
