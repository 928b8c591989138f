package server_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	catbird "catbird/clients/go"
	"catbird/server"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// watchedNode is a node whose log the test can read.
type watchedNode struct {
	*harness.Node
	mu  sync.Mutex
	log strings.Builder
}

func startWatched(t *testing.T, options ...harness.Option) *watchedNode {
	t.Helper()
	n := &watchedNode{}
	n.Node = harness.StartWithLogger(t, slog.New(slog.NewTextHandler(n, nil)), options...)
	return n
}

func (n *watchedNode) Write(line []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(line)
}

func (n *watchedNode) hasLogged(text string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Contains(n.log.String(), text)
}

// expectReport waits until the log names the cause, and checks /health and the metric of the alert.
func (n *watchedNode) expectReport(t *testing.T, check, metric, cause, problem string) {
	t.Helper()
	harness.Await(t, "the log to name the cause "+cause, func() bool { return n.hasLogged("cause=" + cause) })
	var h struct {
		Status, Database string
		Checks           map[string]json.RawMessage
		Problems         []string
	}
	status, _, body := harness.Get(t, n.URL+"/health")
	if err := json.Unmarshal([]byte(body), &h); err != nil || status != http.StatusOK || h.Status != "degraded" || h.Database != "connected" ||
		string(h.Checks[check]) != `"rejecting"` || !strings.Contains(strings.Join(h.Problems, "\n"), problem) {
		t.Errorf("/health returned %d %s", status, body)
	}
	series := "\n" + metric + `{cause="` + cause + `"} `
	if _, _, body := harness.Get(t, n.URL+"/metrics"); !strings.Contains(body, series) || strings.Contains(body, series+"0\n") {
		t.Errorf("%s has not counted the cause %s", metric, cause)
	}
}

func startOwnRedis(t *testing.T) (admin *redis.Client) {
	t.Helper()
	return connectRedis(t, own(t)(servers.StartRedis()))
}

func connectRedis(t *testing.T, s *servers.Server) (admin *redis.Client) {
	t.Helper()
	options, err := redis.ParseURL(s.URL())
	if err != nil {
		t.Fatal(err)
	}
	admin = redis.NewClient(options)
	t.Cleanup(func() { _ = admin.Close() })
	return admin
}

func configureRedis(t *testing.T, admin *redis.Client, args ...any) {
	t.Helper()
	if err := admin.Do(t.Context(), args...).Err(); err != nil {
		t.Fatal(err)
	}
}

func TestRedisUserWithoutChannelsStopsTheStart(t *testing.T) {
	tier.More(t)
	admin := startOwnRedis(t)
	configureRedis(t, admin, "ACL", "SETUSER", "app", "on", ">hunter2", "~*", "+@all")
	cfg := harness.Settings(harness.Postgres("postgres://127.0.0.1:1/unused"), harness.InCluster("a", "redis://app:hunter2@"+admin.Options().Addr))
	s, err := server.New(t.Context(), server.Options{Config: cfg, Logger: harness.Logger(t)})
	if err == nil {
		t.Fatal(errors.Join(errors.New("New succeeded"), s.Stop(t.Context())))
	}
	text := err.Error()
	if !strings.HasPrefix(text, "REDIS_URL: ") || !strings.Contains(text, "NOPERM") || !strings.Contains(text, "&LABEL:*") ||
		strings.Contains(text, "\n") || strings.Contains(text, "hunter2") {
		t.Errorf("got %q, want one line with the setting, the cause and the fix", text)
	}
}

func TestFullRedisIsReportedAndAcceptsNoToken(t *testing.T) {
	tier.More(t)
	admin := startOwnRedis(t)
	n := startWatched(t, harness.Postgres(servers.Postgres(t)), harness.InCluster("a", "redis://"+admin.Options().Addr))
	alice := harness.Client(t, nil, n.URL).As("did:plc:alice")
	configureRedis(t, admin, "CONFIG", "SET", "maxmemory", "1")
	harness.Await(t, "the node to reject service tokens", func() bool { // a slow response counts as an outage
		_, err := alice.GetConvos(t.Context(), 0, "")
		var refusal *catbird.Error
		return errors.As(err, &refusal) && refusal.Status == http.StatusServiceUnavailable
	})
	n.expectReport(t, "redis", "redis_rejections_total", "memory", "raise maxmemory")
	if status, _, body := harness.Get(t, n.URL+"/health/ready"); status != http.StatusOK {
		t.Errorf("/health/ready returned %d %s", status, body)
	}
	configureRedis(t, admin, "CONFIG", "SET", "maxmemory", "0")
	if _, err := alice.GetConvos(t.Context(), 0, ""); err != nil {
		t.Errorf("with enough memory: %v", err)
	}
}

func TestDatabaseThatRejectsStatementsIsReported(t *testing.T) {
	tier.More(t)
	url := servers.Postgres(t)
	admin, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = admin.Close(context.Background()) })
	exec := func(sql string) {
		t.Helper()
		if _, err := admin.Exec(context.Background(), sql); err != nil {
			t.Fatal(err)
		}
	}
	// A superuser has every privilege, so the node's connections switch to an ordinary role.
	role, database := "catbird_test_"+strings.ToLower(rand.Text()), admin.Config().Database
	exec("CREATE ROLE " + role + " ROLE CURRENT_USER; GRANT ALL ON SCHEMA public TO " + role)
	t.Cleanup(func() { exec("DROP OWNED BY " + role + " CASCADE; DROP ROLE " + role) })
	exec("ALTER DATABASE " + database + " SET role = " + role)
	n := startWatched(t, harness.Postgres(url), harness.Actors(true))
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	send := func() error {
		_, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}})
		return err
	}
	for _, step := range []struct{ cause, problem, sql string }{
		{"disk_full", "free or add space", `
			CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
			CREATE TRIGGER fail BEFORE INSERT ON messages FOR EACH ROW EXECUTE FUNCTION fail()`},
		{"privilege", "lacks a privilege", "REVOKE INSERT ON messages FROM " + role},
		{"read_only", "is read-only", "ALTER DATABASE " + database + ` SET default_transaction_read_only = on;
			COMMIT;
			SELECT pg_terminate_backend(pid, 10000) FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()`},
	} {
		exec(step.sql)
		if send() == nil {
			t.Errorf("%s: the message was accepted", step.cause)
		}
		n.expectReport(t, "database", "db_rejections_total", step.cause, step.problem)
	}
}
