package server_test

import (
	"context"
	"net/url"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

// TestDatabaseRestoredUnderRunningNodes replaces the database with an older copy at the same address.
func TestDatabaseRestoredUnderRunningNodes(t *testing.T) {
	tier.More(t)
	database := servers.Postgres(t)
	proxy, proxied := network.ProxyURL(t, database)
	var backup string
	checkRewind(t, proxied, func() {
		proxy.Cut()
		defer proxy.Restore()
		backup = servers.CopyPostgres(t, database)
	}, func() {
		proxy.Cut()
		defer proxy.Restore()
		name := strings.TrimPrefix(parseURL(t, database).Path, "/")
		execSQL(t, backup, "DROP DATABASE "+name+" WITH (FORCE)",
			"CREATE DATABASE "+name+" TEMPLATE "+strings.TrimPrefix(parseURL(t, backup).Path, "/"))
	})
}

// TestFailoverToLaggingStandby kills the primary server. Its standby lacks the last changes.
func TestFailoverToLaggingStandby(t *testing.T) {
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
	both := parseURL(t, primary.URL())
	both.Host += "," + parseURL(t, standby.URL()).Host
	both.RawQuery += "&target_session_attrs=read-write"
	checkRewind(t, both.String(), func() {
		execSQL(t, primary.URL(), "ALTER SYSTEM RESET synchronous_standby_names", "SELECT pg_reload_conf()")
		execSQL(t, standby.URL(), "ALTER SYSTEM SET primary_conninfo = ''", "SELECT pg_reload_conf()")
		harness.Await(t, "replication to stop", func() bool {
			return execSQL(t, primary.URL(), "SELECT FROM pg_stat_replication") == 0
		})
	}, func() {
		primary.Kill()
		if err := standby.Promote(); err != nil {
			t.Fatal(err)
		}
	})
}

// checkRewind runs two nodes on a database that rewind takes back to the time of mark.
func checkRewind(t *testing.T, database string, mark, rewind func()) {
	nodes := harness.StartCluster(t, servers.Redis(t), harness.ShortLease(harness.Postgres(database)), "a", "b")
	var clients []*catbird.Client
	for _, n := range nodes {
		clients = append(clients, harness.Client(t, func(c *catbird.Config) { c.Attempts = 20 }, n.URL))
	}
	g := harness.NewAcceptedGroup(t, clients[0], 3)
	subscribe := func() []*harness.Subscriber {
		return []*harness.Subscriber{harness.Subscribe(t, clients[0], g.Members[1]), harness.Subscribe(t, clients[1], g.Members[1])}
	}
	sendToAll := func(to []*harness.Subscriber, text string, seq int64) {
		t.Helper()
		if sent := send(t, clients[0], g, text); sent.Seq != seq {
			t.Fatalf("%q has seq %d, want %d", text, sent.Seq, seq)
		}
		for _, s := range to {
			if m := s.Await(catbird.EventMessage).Message; m.Seq != seq || string(*m.Ciphertext) != text {
				t.Fatalf("received %q with seq %d, want %q with seq %d", *m.Ciphertext, m.Seq, text, seq)
			}
		}
	}
	subscribers := subscribe()
	sendToAll(subscribers, "kept", 1)
	mark() // lost connections to the same database end no subscription
	sendToAll(subscribers, "lost", 2)
	for _, on := range []bool{false, true} { // a new claim raises the fence in memory and in Redis
		for _, n := range nodes {
			if _, err := n.Admin(t).SetFlags(t.Context(), &on, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	sendToAll(subscribers, "lost too", 3)
	removal := catbird.LeaveConvo{ConvoID: g.ID, TargetDID: g.Members[2], Commit: []byte("lost commit")}
	if _, err := clients[0].As(g.Members[0]).LeaveConvo(t.Context(), removal); err != nil {
		t.Fatal(err)
	}

	rewind()
	for _, s := range subscribers { // no request tells the nodes
		s.Await(catbird.EventReconnect)
		if e, ok := s.Next(); ok {
			t.Errorf("received %+v, want the connection to end", e)
		}
	}
	for _, c := range clients {
		if epoch, err := c.As(g.Members[2]).GetEpoch(t.Context(), g.ID); err != nil || epoch != 0 {
			t.Errorf("the member whose removal was lost gets epoch %d, %v, want 0", epoch, err)
		}
	}
	subscribers = subscribe()
	sendToAll(subscribers, "new", 2)
	sendToAll(subscribers, "newer", 3)
	if log := harness.ReadLog(t, clients[1], g.ID, g.Members[2]); len(log) != 3 {
		t.Errorf("the log has %d messages, want 3", len(log))
	}
	checkIntegrity(t, nodes[0])
}

func parseURL(t *testing.T, raw string) *url.URL {
	t.Helper()
	u, err := url.Parse(raw)
	if err != nil {
		t.Fatal(err)
	}
	return u
}

// execSQL runs statements on a new connection, and returns the number of rows of the last.
func execSQL(t *testing.T, database string, statements ...string) (rows int64) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), harness.DefaultTimeout)
	defer cancel()
	conn, err := pgx.Connect(ctx, database)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	for _, sql := range statements {
		tag, err := conn.Exec(ctx, sql)
		if err != nil {
			t.Fatalf("%s: %v", sql, err)
		}
		rows = tag.RowsAffected()
	}
	return rows
}
