package main

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"go.uber.org/goleak"

	_ "modernc.org/sqlite"

	catbird "catbird/clients/go"
	"catbird/cluster/transport"
	"catbird/persistence"
	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// actAsTool makes the test binary run main, see TestCompletion.
const actAsTool = "CATBIRDCTL_TEST_ACTS_AS_TOOL"

func TestMain(m *testing.M) {
	tier.MorePackage()
	if os.Getenv(actAsTool) != "" {
		main()
	}
	if len(os.Args) > 1 && os.Args[1] == "serve" { // a node of harness.StartProcesses
		harness.Main(m)
		return
	}
	if err := os.Setenv("CATBIRD_ENV_FILE", ""); err != nil { // ignore a service on this machine
		panic(err)
	}
	if err := os.Setenv("CLUSTER_SECRET", harness.ClusterSecret); err != nil {
		panic(err)
	}
	// fasthttp's cleanup goroutines exit on their own, a few seconds after the last connection.
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*Client).mCleaner"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*HostClient).connsCleaner"))
}

// Shells call the tool with the command line so far in COMP_LINE.
func TestCompletion(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t))
	for line, want := range map[string]string{"catbirdctl fl": "flags", "catbirdctl load --max": "--max-failed", "catbirdctl drain ": "test"} {
		cmd := exec.CommandContext(t.Context(), os.Args[0])
		cmd.Env = append(os.Environ(), actAsTool+"=1", "COMP_LINE="+line, "CATBIRD_NODE=https://"+n.InternalAddr())
		if out, err := cmd.Output(); err != nil || strings.TrimSpace(string(out)) != want {
			t.Errorf("%q is completed to %q, %v; want %s", line, out, err, want)
		}
	}
}

// runTool runs the tool and returns its exit code and output.
func runTool(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = run(args, streams{out: &out, err: &errs}, func(int) { t.Errorf("%v called exit", args) })
	return code, out.String(), errs.String()
}

// startNodeWithConvo starts a node with a secret and a conversation, and sets the environment of
// the tool.
func startNodeWithConvo(t *testing.T, database harness.Option) *harness.Group {
	t.Helper()
	n := harness.Start(t, database, harness.Actors(true), func(c *config.Config) { c.Cluster.Secret = harness.ClusterSecret })
	t.Setenv("CATBIRD_NODE", "https://"+n.InternalAddr())
	t.Setenv("CLUSTER_SECRET", harness.ClusterSecret)
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	for range 3 {
		if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")}); err != nil {
			t.Fatal(err)
		}
	}
	return g
}

// startFakeNode serves h on the internal port of a node.
func startFakeNode(t *testing.T, name string, h http.HandlerFunc) (url string) {
	t.Helper()
	secrets, err := config.Cluster{Secret: harness.ClusterSecret}.Secrets()
	if err != nil {
		t.Fatal(err)
	}
	credentials, err := transport.NodeCredentials(secrets, name)
	if err != nil {
		t.Fatal(err)
	}
	s := httptest.NewUnstartedServer(h)
	s.TLS = credentials.ServerConfig()
	s.StartTLS()
	t.Cleanup(s.Close)
	return s.URL
}

// Each call prints a new secret, which nodes accept.
func TestSecret(t *testing.T) {
	seen := map[string]bool{}
	for range 10 {
		code, out, stderr := runTool(t, "secret")
		secrets, err := config.Cluster{Secret: config.Secret(out)}.Secrets()
		if code != exitOK || err != nil || len(secrets) != 1 || seen[out] {
			t.Errorf("exit code %d, printed %q and %q: %v", code, out, stderr, err)
		}
		seen[out] = true
	}
}

func TestNodeCommands(t *testing.T) {
	g := startNodeWithConvo(t, harness.SQLite(t))
	for _, test := range []struct {
		args []string
		want []string
	}{
		{[]string{"actors"}, []string{g.ID, "CONVERSATION"}},
		{[]string{"actors", "--limit=0"}, []string{g.ID}},
		{[]string{"owner", g.ID}, []string{"lease         none", "claim         test, fence", "test owns the conversation"}},
		{[]string{"convo", g.ID}, []string{g.Members[0], g.Members[1], "EPOCH"}},
		{[]string{"flags", "get"}, []string{"actor system  on", "100%"}},
		{[]string{"check"}, []string{"duplicate epochs  0"}},
		{[]string{"api", "GET", "/actors?limit=1"}, []string{`{"actors":[{"convoId":"` + g.ID}},
		{[]string{"api", "PUT", "/flags", `--data={"rolloutPercent":30}`}, []string{`"rolloutPercent":30`}},
		{[]string{"check", "--since=7d"}, []string{"sequence gaps     0"}},
		{[]string{"flags", "set", "--rollout-percent=40"}, []string{"actor system  on", "40%"}},
		{[]string{"flags", "set", "--actor-system=false"}, []string{"actor system  off", "40%"}},
		{[]string{"nodes"}, []string{"test *", "ready", "healthy", "39989", "same"}},
		{[]string{"ring"}, []string{"partitions  39989", "1 of 1 nodes", "100.0%"}},
		{[]string{"flags", "set", "--actor-system", "--rollout-percent=100", "--all"}, []string{"test  on            100%"}},
		{[]string{"drain", "test", "--force"}, []string{"test is leaving"}},
		{[]string{"nodes"}, []string{"leaving"}},
	} {
		code, out, stderr := runTool(t, test.args...)
		if code != exitOK {
			t.Errorf("%v: exit code %d, stderr %s", test.args, code, stderr)
		}
		for _, want := range test.want {
			if !strings.Contains(out, want) {
				t.Errorf("%v did not print %q:\n%s", test.args, want, out)
			}
		}
	}
}

func TestJSONOutput(t *testing.T) {
	g := startNodeWithConvo(t, harness.SQLite(t))
	for _, test := range []struct {
		args []string
		into any
	}{
		{[]string{"actors"}, new(admin.ActorsPage)},
		{[]string{"convo", g.ID}, new(persistence.Overview)},
		{[]string{"flags", "get"}, new(admin.Flags)},
		{[]string{"flags", "set", "--actor-system"}, new(admin.Flags)},
		{[]string{"check"}, new(persistence.Integrity)},
		{[]string{"flags", "set", "--actor-system", "--all"}, new([]nodeFlags)},
		{[]string{"nodes"}, new(admin.ClusterView)},
		{[]string{"ring"}, new(ringView)},
		{[]string{"owner", g.ID}, new(admin.Ownership)},
		{[]string{"drain", "test", "--force"}, new(drainResult)},
	} {
		code, out, stderr := runTool(t, append(test.args, "--json")...)
		d := json.NewDecoder(strings.NewReader(out))
		d.DisallowUnknownFields()
		if err := d.Decode(test.into); err != nil || code != exitOK {
			t.Errorf("%v --json: exit code %d, %v, printed %s%s", test.args, code, err, out, stderr)
		}
	}
}

func TestErrors(t *testing.T) {
	startNodeWithConvo(t, harness.SQLite(t))
	for _, test := range []struct {
		args []string
		want string
		code int
	}{
		{[]string{"actors", "--node=https://127.0.0.1:1"}, "at https://127.0.0.1:1 cannot be reached: connection refused", exitUnreachable},
		{[]string{"nodes", "--node=https://127.0.0.1:1,https://127.0.0.1:2"}, "no node responds: the node at https://127.0.0.1:1 cannot be reached", exitUnreachable},
		{[]string{"drain", "test", "--node=https://127.0.0.1:1"}, "cannot be reached", exitUnreachable},
		{[]string{"watch", "--node=https://127.0.0.1:1"}, "cannot be reached", exitUnreachable},
		{[]string{"flags", "set", "--actor-system", "--all", "--node=https://127.0.0.1:1"}, "cannot be reached", exitUnreachable},
		{[]string{"actors", "--node=nonsense"}, "https://host:8081", exitFailure},
		{[]string{"actors", "--secret=weak"}, "CLUSTER_SECRET: must be at least 32 random bytes", exitFailure},
		{[]string{"watch", "--secret=dGhlIHNlY3JldCBvZiBhbm90aGVyIGNsdXN0ZXIsIDMyIGJ5dGVzIGFuZCBtb3Jl"}, "its CLUSTER_SECRET is different", exitUnreachable},
		{[]string{"api", "GET", "/nothing"}, "MethodNotFound", exitFailure},
		{[]string{"watch", "--every=1ms"}, "--every", exitFailure},
		{[]string{"convo", "abcd"}, "ConvoNotFound", exitFailure},
		{[]string{"owner", "abcd"}, "ConvoNotFound", exitFailure},
		{[]string{"drain", "nobody"}, `there is no node "nobody"; the nodes are test`, exitFailure},
		{[]string{"drain", "test"}, "test is the last ready node", exitFailure},
		{[]string{"drain", "test", "--force", "--undo"}, "--force and --undo", exitFailure},
		{[]string{"drain"}, "node-name", exitFailure},
		{[]string{"flags", "set"}, "nothing to set", exitFailure},
		{[]string{"flags", "set", "--actor-system=yes"}, "true, 1, false or 0", exitFailure},
		{[]string{"flags", "set", "--rollout-percent=101"}, "rolloutPercent", exitFailure},
		{[]string{"flags", "set", "--rollout-percent=101", "--all"}, "flags changed on 0 of 1 nodes: node test", exitFailure},
		{[]string{"check", "--since=yesterday"}, "--since", exitFailure},
		{[]string{"check", "--database=" + t.TempDir()}, "no Catbird database", exitFailure},
		{[]string{"check", "--database=mysql://u:hunter2@h/d"}, "DATABASE_URL", exitFailure},
		{[]string{"check", "--database=postgresql://u:hunter2@127.0.0.1:1/d"}, "", exitFailure},
		{[]string{"completion", "tcsh"}, "bash", exitFailure},
		{[]string{"nonsense"}, "nonsense", exitFailure},
		{nil, "expected one of", exitFailure},
	} {
		code, _, stderr := runTool(t, test.args...)
		if code != test.code || !strings.Contains(stderr, test.want) || !strings.Contains(stderr, "catbirdctl: error:") {
			t.Errorf("%v: exit code %d, stderr %q; want %d and %q", test.args, code, stderr, test.code, test.want)
		}
		if strings.Count(stderr, "\n") != 1 || strings.Contains(stderr, "hunter2") {
			t.Errorf("%v: more than one line, or a password: %q", test.args, stderr)
		}
	}
}

// A request to a node that does not respond fails after --timeout.
func TestHangingNode(t *testing.T) {
	release := make(chan struct{})
	hangs := startFakeNode(t, "a", func(http.ResponseWriter, *http.Request) { <-release })
	defer close(release)
	code, _, stderr := runTool(t, "nodes", "--node="+hangs, "--timeout=50ms")
	if code != exitUnreachable || !strings.Contains(stderr, "no response in time") {
		t.Errorf("exit code %d, stderr %q", code, stderr)
	}
}

func TestCheckDatabase(t *testing.T) {
	t.Run("sqlite", func(t *testing.T) {
		dir := t.TempDir()
		g := stoppedNode(t, harness.DataDir(dir))
		checkDetectsDamage(t, dir, g, func() {
			db, err := sql.Open("sqlite", filepath.Join(dir, "catbird.db"))
			if err != nil {
				t.Fatal(err)
			}
			defer db.Close()
			if _, err := db.Exec("DELETE FROM messages WHERE seq = 2"); err != nil {
				t.Fatal(err)
			}
		})
	})
	t.Run("postgres", func(t *testing.T) {
		url := servers.Postgres(t)
		if code, _, stderr := runTool(t, "check", "--database="+url); code != exitFailure || !strings.Contains(stderr, "no server has used it") {
			t.Errorf("check of an empty database: exit code %d, stderr %s", code, stderr)
		}
		g := stoppedNode(t, harness.Postgres(url))
		checkDetectsDamage(t, url, g, func() { execPostgres(t, url, "DELETE FROM messages WHERE seq = 2") })
	})
}

// stoppedNode starts and stops a node, and returns a conversation in its database.
func stoppedNode(t *testing.T, database harness.Option) (g *harness.Group) {
	t.Helper()
	t.Run("node", func(t *testing.T) { g = startNodeWithConvo(t, database) })
	if g == nil {
		t.FailNow()
	}
	return g
}

// checkDetectsDamage checks a database, damages it, and checks it again.
func checkDetectsDamage(t *testing.T, database string, g *harness.Group, damage func()) {
	t.Helper()
	t.Setenv("DATABASE_URL", database)
	if code, out, stderr := runTool(t, "check"); code != exitOK {
		t.Errorf("check: exit code %d, printed %s%s", code, out, stderr)
	}
	if code, out, stderr := runTool(t, "convo", g.ID, "--database="+database); code != exitOK || !strings.Contains(out, g.Members[1]) {
		t.Errorf("convo: exit code %d, printed %s%s", code, out, stderr)
	}
	damage()
	code, out, stderr := runTool(t, "check", "--since=48h")
	if code != exitCheckFailed || !strings.Contains(out, "sequence gaps     1") || !strings.Contains(out, g.ID) {
		t.Errorf("check of damaged data: exit code %d, printed %s%s", code, out, stderr)
	}
	code, out, _ = runTool(t, "check", "--json")
	var found persistence.Integrity
	if err := json.Unmarshal([]byte(out), &found); err != nil || code != exitCheckFailed || found.SequenceGaps.Count != 1 {
		t.Errorf("check --json of damaged data: exit code %d, %v, printed %s", code, err, out)
	}
}

func execPostgres(t *testing.T, url, statement string) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.WithoutCancel(t.Context()))
	if _, err := conn.Exec(t.Context(), statement); err != nil {
		t.Fatal(err)
	}
}
