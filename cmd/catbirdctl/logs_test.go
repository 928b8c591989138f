package main

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/servers"
)

// logLines collects the log of nodes.
type logLines struct {
	mu    sync.Mutex
	lines []string
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, string(bytes.TrimSpace(line)))
	return len(line), nil
}

// with returns the lines that contain all texts.
func (l *logLines) with(texts ...string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(l.lines), func(line string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(line, text) })
	})
}

func (l *logLines) start(t *testing.T, options ...harness.Option) *harness.Node {
	return harness.StartWithLogger(t, slog.New(slog.NewJSONHandler(l, nil)), options...)
}

func TestALockedConversationIsLoggedWithItsCause(t *testing.T) {
	for name, test := range map[string]struct{ actors, loaded bool }{"direct": {}, "new actor": {actors: true}, "actor": {true, true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var log logLines
			database, redis := servers.Postgres(t), servers.Redis(t)
			a := log.start(t, harness.Postgres(database), harness.InCluster("a", redis), harness.Actors(test.actors))
			b := log.start(t, harness.Postgres(database), harness.InCluster("b", redis, a.GossipAddr()), harness.Actors(test.actors))
			runAt(t, a, "nodes --expect=2", exitOK)
			g := harness.NewGroup(t, harness.Client(t, nil, a.URL), 2)
			send := func(n *harness.Node) error {
				c := harness.Client(t, func(c *catbird.Config) { c.Attempts = 1 }, n.URL)
				_, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")})
				return err
			}
			if test.loaded {
				must(t, send(a))
			}
			conn, err := pgx.Connect(t.Context(), database)
			must(t, err)
			defer conn.Close(t.Context())
			_, err = conn.Exec(t.Context(), "BEGIN; SELECT FROM conversations WHERE id = '"+g.ID+"' FOR UPDATE")
			must(t, err)
			var sending sync.WaitGroup
			for _, n := range []*harness.Node{a, b} { // with actors, one of them forwards
				sending.Go(func() {
					if err := send(n); err == nil || !strings.Contains(err.Error(), "another transaction has locked") {
						t.Errorf("%s returned %v, want the lock as the cause", n.Name, err)
					}
				})
			}
			sending.Wait()
			if t.Failed() {
				t.Fatal(strings.Join(log.with(g.ID), "\n"))
			}
			harness.Await(t, "both requests in the log", func() bool { return len(log.with(`"msg":"request"`, `"status":503`)) == 2 })
			if len(log.with(`"status":503`, `"convo":"`+g.ID, "has locked", `"slow_because":"waiting for the`)) != 2 ||
				len(log.with(g.ID, `"request_id"`, "SQLSTATE 55P03")) != 2 || len(log.with("unavailable")) > len(log.with("Removing actor")) {
				t.Errorf("the log lacks the cause, or has a wrong one:\n%s", strings.Join(log.with(g.ID), "\n"))
			}
		})
	}
}

func TestASlowRequestShowsInTheLogAndInTop(t *testing.T) {
	t.Parallel()
	var log logLines
	database := servers.Postgres(t)
	n := log.start(t, harness.Postgres(database), harness.Actors(true))
	api := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, api, 2)
	conn, err := pgx.Connect(t.Context(), database)
	must(t, err)
	defer conn.Close(t.Context())
	_, err = conn.Exec(t.Context(), `CREATE FUNCTION dawdle() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(1); RETURN NEW; END';
		CREATE TRIGGER dawdle BEFORE INSERT ON messages FOR EACH ROW EXECUTE FUNCTION dawdle()`)
	must(t, err)
	sampling, stop := context.WithCancel(t.Context())
	var sending sync.WaitGroup
	sending.Go(func() {
		for sampling.Err() == nil {
			sendToEach(t, api, []*harness.Group{g})
		}
	})
	defer sending.Wait()
	defer stop()
	awaitTop(t, "the slow conversation", func(v topView) bool { return v.Conversations[0].MaxSeconds >= 1 && v.Total.MeanSeconds > 0 },
		"--sort=latency", "--node=https://"+n.InternalAddr())
	harness.Await(t, "the slow request in the log", func() bool {
		return len(log.with(`"status":200`, `"convo":"`+g.ID, "waiting for the conversation's actor")) > 0
	})
}

func TestAStopLogsOneLineForItsActors(t *testing.T) {
	var log logLines
	n := log.start(t, harness.SQLite(t), harness.Actors(true))
	api := harness.Client(t, nil, n.URL)
	sendToEach(t, api, harness.NewGroups(t, api, 20, 2))
	runAt(t, n, "drain test --force --wait --timeout=30s", exitOK, "can be stopped")
	must(t, n.Server.Stop(t.Context()))
	if lines := log.with("actor", `"component":"actor"`); len(lines)+len(log.with("releasing conversations", `"component":"delivery"`)) != 1 || len(log.with(`"actors":20`)) != 1 {
		t.Errorf("got these lines, want one about 20 actors:\n%s", strings.Join(log.with("actor"), "\n"))
	}
}
