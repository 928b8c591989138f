package redis

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"catbird/conversation"
)

const label = "catbird"

func newLabeledClient(t *testing.T, url string) *Client {
	t.Helper()
	return newClientWith(t, Config{URL: url, Label: label, CallTimeout: 20 * time.Second})
}

func connect(t *testing.T, port string) *redis.Client {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: "127.0.0.1:" + port})
	t.Cleanup(func() { _ = client.Close() })
	return client
}

func runLine(t *testing.T, client *redis.Client, line string) {
	t.Helper()
	var args []any
	for word := range strings.FieldsSeq(line) {
		args = append(args, word)
	}
	run(t, client, args...)
}

// documentedACL returns the commands in docs/postgresql.md: for every server, and in addition for a cluster.
func documentedACL(t *testing.T) (always, cluster string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/postgresql.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile(`(?m)^    ACL SETUSER .*`).FindAllString(string(text), -1)
	if len(lines) != 2 {
		t.Fatalf("the page has the ACL commands %q, want two", lines)
	}
	return lines[0], lines[1]
}

func expectWrongSetup(t *testing.T, url, fix string) {
	t.Helper()
	c := newLabeledClient(t, url)
	if err := c.Verify(timeout(t)); err == nil || !strings.Contains(err.Error(), fix) || strings.Contains(err.Error(), "\n") {
		t.Errorf("%s: got %v, want one line with %q", url, err, fix)
	}
}

func hasProblem(c *Client, part string) bool {
	return strings.Contains(strings.Join(c.Problems(), "\n"), part)
}

// expectStartWithProblem checks that a node may start, and that the problem is reported.
func expectStartWithProblem(t *testing.T, url, part string) *Client {
	t.Helper()
	c := newLabeledClient(t, url)
	if err := c.Verify(timeout(t)); err != nil || !hasProblem(c, part) {
		t.Errorf("%s: got %v and the problems %q, want nil and %q", url, err, c.Problems(), part)
	}
	return c
}

// receiveEvents runs channels until the test ends.
func receiveEvents(t *testing.T, channels *Channels) (messages <-chan string, connected <-chan struct{}) {
	t.Helper()
	received := make(chan string, 1)
	connecting, done := context.WithCancel(timeout(t))
	var running sync.WaitGroup
	running.Go(func() { channels.Run(t.Context(), func(m []byte) { received <- string(m) }, done) })
	t.Cleanup(running.Wait)
	return received, connecting.Done()
}

// expectWorking uses everything that a node uses, and checks that no server has denied anything.
func expectWorking(t *testing.T, url string, servers ...*redis.Client) {
	t.Helper()
	c, ctx := newLabeledClient(t, url), timeout(t)
	if err := c.Verify(ctx); err != nil {
		t.Fatal(err)
	}
	l, a := NewLeases(LeasesConfig{Redis: c, Label: label}), ownerOn("a")
	renewSession(t, l, a, time.Minute)
	acquire(t, l, "x", a, "", a)
	setFence(t, l, "x", a, 1)
	expectOwner(t, l, "x", withFence(a, 1), true)
	for i, want := range []conversation.Code{"", conversation.Overloaded} {
		added, err := UsedTokens{c, label, 1}.Add(ctx, "alice", fmt.Sprint(i), time.Minute)
		if added != (want == "") || !added && conversation.CodeOf(err) != want {
			t.Errorf("token %d: %v, %v", i, added, err)
		}
	}
	channels, names := NewChannels(c, label), []string{"convo:x"}
	messages, connected := receiveEvents(t, channels)
	<-connected
	channels.NoReceivers(ctx, names)
	joinErr := channels.Join(ctx, names)
	_, err := channels.Publish(ctx, names, [][]byte{[]byte("hello")})
	select {
	case <-messages:
	case <-ctx.Done():
		t.Error("no event has arrived")
	}
	channels.Leave(ctx, names)
	err = errors.Join(joinErr, err, l.Touch(ctx, a.Session, []string{"x"}), l.Release(ctx, a.Session, []string{"x"}),
		l.EndSession(ctx, a.Session), c.checkEvictions(ctx, map[string]int64{}))
	if err != nil || len(c.Problems()) > 0 {
		t.Errorf("got %v and the problems %q", err, c.Problems())
	}
	for _, s := range servers {
		if denied, err := s.Do(ctx, "ACL", "LOG").Slice(); err != nil || len(denied) > 0 {
			t.Errorf("ACL LOG: %v, %v", denied, err)
		}
	}
}

func TestPermissions(t *testing.T) {
	t.Parallel()
	port := startServer(t)
	admin, url := connect(t, port), "redis://catbird:PASSWORD@127.0.0.1:"+port+"/1"
	acl, _ := documentedACL(t)
	runLine(t, admin, acl)
	expectWorking(t, url, admin)

	for _, right := range strings.Fields(acl)[5:] { // after the password
		if right != "+info" {
			runLine(t, admin, "ACL SETUSER catbird reset")
			runLine(t, admin, strings.Replace(acl, " "+right, "", 1))
			t.Run("without "+right, func(t *testing.T) { expectWrongSetup(t, url, "lacks a permission") })
		}
	}
	runLine(t, admin, "ACL SETUSER app on >pw ~* +@all")
	expectWrongSetup(t, "redis://app:pw@127.0.0.1:"+port, "&LABEL:*")
}

func TestWrongSetupOfOneServer(t *testing.T) {
	t.Parallel()
	address := "127.0.0.1:" + startServer(t, "--requirepass", "pw", "--rename-command", "EVAL", "")
	for url, fix := range map[string]string{
		"redis://" + address:                       "user or the password",
		"redis://:wrong@" + address:                "user or the password",
		"redis://nobody:pw@" + address:             "user or the password",
		"redis://:pw@" + address + "/99":           "no database with this number",
		"redis+cluster://:pw@" + address:           "not part of a Redis Cluster",
		"redis-sentinel://:pw@" + address + "/one": "check their addresses",
		"redis://:pw@" + address:                   "lacks a command",
	} {
		expectWrongSetup(t, url, fix)
	}
}

func TestSetupOfACluster(t *testing.T) {
	t.Parallel()
	hosts := strings.TrimPrefix(startCluster(t), "redis+cluster://")
	always, cluster := documentedACL(t)
	var admins []*redis.Client
	for host := range strings.SplitSeq(hosts, ",") {
		admin := connect(t, strings.TrimPrefix(host, "127.0.0.1:"))
		runLine(t, admin, always)
		runLine(t, admin, cluster)
		admins = append(admins, admin)
		expectWrongSetup(t, "redis://"+host, "redis+cluster://")
		expectWrongSetup(t, "redis://"+host+"/1", "redis+cluster://")
	}
	expectWorking(t, "redis+cluster://catbird:PASSWORD@"+hosts, admins...)

	for _, admin := range admins {
		runLine(t, admin, "CLUSTER DELSLOTS 0")
	}
	waitFor(t, "the cluster is down", func() bool { return admins[0].Get(timeout(t), "b").Err() != redis.Nil }) //nolint:errorlint // never wrapped
	expectStartWithProblem(t, "redis+cluster://"+hosts, "Cluster is down")
}

func TestSetupOfSentinel(t *testing.T) {
	t.Parallel()
	master := startServer(t)
	admin := connect(t, master)
	acl, _ := documentedACL(t)
	runLine(t, admin, acl)
	sentinel := "127.0.0.1:" + startServer(t, "--requirepass", "OTHER", "--sentinel", "monitor", "mymaster", "127.0.0.1", master, "1")
	base := "redis-sentinel://catbird:PASSWORD@" + sentinel
	expectWorking(t, base+"/mymaster?sentinel_password=OTHER", admin)
	expectWrongSetup(t, base+"/mymaster", "sentinel_password")
	expectWrongSetup(t, base+"/mymaster?sentinel_password=wrong", "sentinel_password")
	expectWrongSetup(t, "redis://:OTHER@"+sentinel, "redis-sentinel://")

	c := expectStartWithProblem(t, base+"/unknown?sentinel_password=OTHER", "no master of this name")
	if c.Up() {
		t.Error("Redis is considered reachable without a master")
	}
	l := NewLeases(LeasesConfig{Redis: newClient(t, base+"/unknown?sentinel_password=OTHER"), Label: label})
	if _, _, err := l.Find(timeout(t), "x"); !errors.Is(err, ErrUnavailable) {
		t.Errorf("Find without a master: got %v, want ErrUnavailable", err)
	}
}

func TestFullServer(t *testing.T) {
	t.Parallel()
	port := startServer(t, "--maxmemory", "1")
	admin, c := connect(t, port), expectStartWithProblem(t, "redis://127.0.0.1:"+port, "raise maxmemory")
	tokens := UsedTokens{c, label, 10}
	for range 2 * maxFailures {
		if added, err := tokens.Add(timeout(t), "alice", "a", time.Minute); added || conversation.CodeOf(err) != conversation.Unavailable {
			t.Errorf("got %v, %v; want Unavailable", added, err)
		}
	}
	runLine(t, admin, "CONFIG SET maxmemory 0")
	if added, err := tokens.Add(timeout(t), "alice", "a", time.Minute); !added || err != nil {
		t.Errorf("with enough memory: got %v, %v", added, err)
	}

	counts := map[string]int64{}
	for _, evicted := range []bool{false, false, true} {
		if evicted {
			runLine(t, admin, "CONFIG SET maxmemory-policy volatile-lru maxmemory 1")
		}
		if err := c.checkEvictions(timeout(t), counts); err != nil || hasProblem(c, "noeviction") != evicted {
			t.Errorf("evicted = %v: got %v and the problems %q", evicted, err, c.Problems())
		}
	}
}

func TestReplica(t *testing.T) {
	t.Parallel()
	port := startServer(t, "--replicaof", "127.0.0.1", startServer(t))
	c := expectStartWithProblem(t, "redis://127.0.0.1:"+port, "is a replica")
	if err := c.check(timeout(t)); !errors.Is(err, ErrUnavailable) || c.Up() {
		t.Errorf("the probe of a replica got %v, and Up() = %v", err, c.Up())
	}
	runLine(t, connect(t, port), "REPLICAOF NO ONE")
	awaitUp(t, c)
}

func TestServerThatIsDownAtTheStartIsCheckedLater(t *testing.T) {
	t.Parallel()
	server := newServer(t, "--rename-command", "EVAL", "")
	server.Kill()
	c := newLabeledClient(t, server.URL())
	if err := c.Verify(timeout(t)); err != nil || c.Up() || len(c.Problems()) > 0 {
		t.Fatalf("got %v, Up() = %v and the problems %q; want only an outage", err, c.Up(), c.Problems())
	}
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	waitFor(t, "the missing command is reported", func() bool { return hasProblem(c, "lacks a command") })
}

func TestRevokedChannelsAreReported(t *testing.T) {
	t.Parallel()
	port := startServer(t)
	admin := connect(t, port)
	runLine(t, admin, "ACL SETUSER app on >pw ~* &* +@all")
	c := newClient(t, "redis://app:pw@127.0.0.1:"+port)
	channels := NewChannels(c, label)
	if err := channels.Join(timeout(t), []string{"all"}); err != nil {
		t.Fatal(err)
	}
	_, connected := receiveEvents(t, channels)
	<-connected
	runLine(t, admin, "ACL SETUSER app resetchannels")
	waitFor(t, "the missing permission is reported", func() bool { return hasProblem(c, "lacks a permission") })
}
