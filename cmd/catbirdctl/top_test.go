package main

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/router/admin"
	"catbird/router/traffic"
	"catbird/test/harness"
	"catbird/test/servers"
)

// awaitTop takes samples until one satisfies ok.
func awaitTop(t *testing.T, what string, ok func(topView) bool, args ...string) (v topView) {
	t.Helper()
	harness.Await(t, what, func() bool {
		code, out, stderr := runTool(t, append([]string{"top", "--json", "--every=300ms"}, args...)...)
		v = topView{}
		if err := json.Unmarshal([]byte(out), &v); err != nil || code != exitOK {
			t.Fatalf("exit code %d, %v, stderr %s", code, err, stderr)
		}
		return len(v.Conversations) > 0 && ok(v)
	})
	return v
}

func TestTopFindsTheHotAndTheStuckConversation(t *testing.T) {
	database := servers.Postgres(t)
	nodes := harness.StartCluster(t, servers.Redis(t), harness.Postgres(database), "a", "b")
	t.Setenv("CATBIRD_NODE", "https://"+nodes[0].InternalAddr())
	clients := []*catbird.Client{harness.Client(t, nil, nodes[0].URL), harness.Client(t, nil, nodes[1].URL)}
	groups := harness.NewGroups(t, clients[0], 2, 2)
	hot, quiet := groups[0], groups[1]
	send := func(c *catbird.Client, g *harness.Group) {
		if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("x")}); err != nil {
			t.Error(err)
		}
	}
	for _, actors := range []string{"true", "false"} {
		if code, _, stderr := runTool(t, "flags", "set", "--all", "--actor-system="+actors); code != exitOK {
			t.Fatal(stderr)
		}
		// Only the sum of both nodes shows that hot has more requests than quiet.
		loading, stop := context.WithCancel(t.Context())
		var load sync.WaitGroup
		load.Go(func() {
			for loading.Err() == nil {
				send(clients[0], hot)
				send(clients[1], hot)
				send(clients[0], quiet)
			}
		})
		v := awaitTop(t, "the hot conversation", func(v topView) bool {
			return len(v.Conversations) == 2 && v.Conversations[0].Writes > 1.5*v.Conversations[1].Writes &&
				v.Conversations[0].ID == hot.ID && v.Accounts[0].ID == hot.Members[0]
		})
		stop()
		load.Wait()
		o, err := nodes[0].Admin(t).Owner(t.Context(), hot.ID)
		if err != nil {
			t.Fatal(err)
		}
		owner := ""
		if actors == "true" {
			owner = o.Claim.Node
		}
		if got := v.Conversations[0]; got.Owner != owner || got.Errors != 0 || !slices.Equal(v.Nodes, []string{"a", "b"}) {
			t.Errorf("actors %s: got %+v, want the owner %q", actors, v, owner)
		}

		// While a conversation is locked, none of its writes finishes. The conversation therefore appears in top only
		// because of its queue.
		conn, err := pgx.Connect(t.Context(), database)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := conn.Exec(t.Context(), "BEGIN; SELECT FROM conversations WHERE id = '"+quiet.ID+"' FOR UPDATE"); err != nil {
			t.Fatal(err)
		}
		for i := range 3 {
			load.Go(func() { send(clients[i%2], quiet) })
		}
		awaitTop(t, "the queue", func(v topView) bool {
			return v.Conversations[0].ID == quiet.ID && v.Conversations[0].Queue == 3 && v.Accounts[0].Queue == 3 && v.Total.Queue == 3
		}, "--sort=queue")
		_ = conn.Close(t.Context()) // releases the lock
		load.Wait()
	}
}

// mixedCluster returns the URL of a node whose cluster also has a node that lacks most routes, and optionally a dead one.
func mixedCluster(t *testing.T, withDead bool, responses map[string]string) string {
	t.Helper()
	old := startFakeNode(t, "old", func(w http.ResponseWriter, r *http.Request) {
		if !slices.Contains([]string{"/node", "/cluster", "/service"}, r.URL.Path) {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = io.WriteString(w, `{"error":"MethodNotFound","message":"there is no such method"}`)
	})
	members := []admin.Member{{Name: "new"}, {Name: "old", Version: "0.7.0", Address: strings.TrimPrefix(old, "https://")}}
	if withDead {
		dead := startFakeNode(t, "dead", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
		members = append(members, admin.Member{Name: "dead", Address: strings.TrimPrefix(dead, "https://")})
	}
	return startFakeNode(t, "new", func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/cluster" {
			_ = json.NewEncoder(w).Encode(admin.ClusterView{Node: "new", Members: members})
			return
		}
		_, _ = io.WriteString(w, responses[r.URL.Path])
	})
}

func TestOldAndDeadNodesGetALine(t *testing.T) {
	responses := map[string]string{
		"/traffic":   `{"seconds":2,"total":{"requests":40},"conversations":[{"id":"c0ffee","requests":30}]}`,
		"/settings":  `{"LEASE_TTL":"5 seconds"}`,
		"/log-level": `{"level":"debug"}`,
	}
	upgrading, broken := mixedCluster(t, false, responses), mixedCluster(t, true, responses)
	for _, c := range []struct {
		args     []string
		want     string
		withDead int
	}{
		{[]string{"top"}, "15     75%    0        0      0      -    -    (direct)  c0ffee", exitOK},
		{[]string{"top", "--only=old"}, "Not counted", exitOK},
		{[]string{"settings"}, "LEASE_TTL  new    5 seconds", exitUnreachable},
		{[]string{"log-level", "debug"}, "new   debug", exitUnreachable},
		{[]string{"debug", "-"}, "node-old/service.json", exitOK},
	} {
		for node, wantCode := range map[string]int{upgrading: exitOK, broken: c.withDead} {
			code, out, stderr := runTool(t, append(c.args, "--node="+node)...)
			namesDead := node == broken && !slices.Contains(c.args, "--only=old")
			if all := out + stderr; code != wantCode || !strings.Contains(out, c.want) ||
				!strings.Contains(all, "old runs version 0.7.0, which is too old for this.") || strings.Contains(all, "dead: the node at") != namesDead {
				t.Errorf("%v: exit code %d, want %d; stdout %q, stderr %q", c.args, code, wantCode, out, stderr)
			}
		}
	}
}

func TestTopFitsTheScreen(t *testing.T) {
	var rows []traffic.Row
	for i := range 30 {
		rows = append(rows, traffic.Row{ID: strings.Repeat("ab", 32+i) + "\x1b", Requests: 100 - i})
	}
	v := (&topCmd{Limit: 20}).merge([]nodeResult[traffic.Report]{{Node: "a", Value: traffic.Report{Seconds: 1, Conversations: rows, Accounts: rows}}})
	for _, size := range [][2]int{{80, 24}, {20, 5}, {1, 1}, {300, 100}} {
		lines := v.frame(size[0], size[1], false)
		if len(lines) > size[1] || slices.ContainsFunc(lines, func(l string) bool { return utf8.RuneCountInString(l) > size[0] || strings.Contains(l, "\x1b") }) {
			t.Errorf("at %v:\n%s", size, strings.Join(lines, "\n"))
		}
	}
	if screen := strings.Join(v.frame(80, 24, false), "\n"); strings.Count(screen, "…") != 16 || !strings.Contains(screen, "ACCOUNT") || !strings.HasSuffix(screen, "q: quit") {
		t.Errorf("the screen has not 16 shortened rows in two tables:\n%s", screen)
	}
}
