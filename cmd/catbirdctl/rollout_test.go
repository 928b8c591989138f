package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
)

// shareOf returns the share of conversations that a node serves with actors.
func shareOf(t *testing.T, n *harness.Node) int {
	t.Helper()
	if s := statusOf(t, n); s.ActorsEnabled {
		return s.RolloutPercent
	}
	return 0
}

func expectShare(t *testing.T, want int, when string, nodes ...*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		if got := shareOf(t, n); got != want {
			t.Fatalf("%s: actors serve %d%% on %s, want %d%%", when, got, n.Name, want)
		}
	}
}

func awaitShare(t *testing.T, want int, nodes ...*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		harness.Await(t, "the share to reach "+n.Name, func() bool { return shareOf(t, n) == want })
	}
}

func awaitRollout(t *testing.T, n *harness.Node, state, reason string) {
	t.Helper()
	api := n.Admin(t)
	harness.Await(t, "the rollout to be "+state+": "+reason, func() bool {
		r, err := api.Rollout(t.Context())
		return err == nil && r.State == state && strings.Contains(r.Reason, reason)
	})
}

func execSQL(t *testing.T, database, sql string, args ...any) {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), database)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(t.Context())
	if _, err := conn.Exec(t.Context(), sql, args...); err != nil {
		t.Fatal(err)
	}
}

// receiveAlerts returns a value for ALERT_URL, and what arrives there.
func receiveAlerts(t *testing.T) (url string, alerts chan string) {
	alerts = make(chan string, 10)
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		alerts <- string(body)
	}))
	t.Cleanup(receiver.Close)
	return receiver.URL, alerts
}

// expectRolledBack checks that the command, status, the metric, the log and one alert have the reason of a rollback.
func expectRolledBack(t *testing.T, n *harness.Node, alerts chan string, criterion, reason string) {
	t.Helper()
	runAt(t, n, "rollout --watch --every=100ms", exitCheckFailed, "has turned actors off", reason, "MISSED")
	runAt(t, n, "status --urgent", exitCheckFailed, "PROBLEM  rollout", reason)
	harness.Await(t, "the metric and the alert", func() bool {
		_, _, metrics := harness.Get(t, n.URL+"/metrics")
		return len(alerts) > 0 && strings.Contains(metrics, `actor_rollout_failed{criterion="`+criterion+`"} 1`)
	})
	if alert := <-alerts; !strings.Contains(alert, reason) || len(alerts) > 0 {
		t.Errorf("got the alert %q and %d more, want one with %q", alert, len(alerts), reason)
	}
}

func TestStoredShare(t *testing.T) {
	c := startOperatedCluster(t, servers.Postgres(t), "a", "b")
	c.run("flags set --all --rollout-percent=10", exitOK)
	expectShare(t, 10, "restarted or new", c.start("b"), c.start("c", "ACTOR_ROLLOUT_PERCENT=70"))
	c.run("rollout", exitCheckFailed, "No rollout has started. The stored share is 10%.")
	off := c.start("c", settingOff)
	expectShare(t, 0, "turned off by the setting", off)
	runAt(t, off, "rollout start", exitFailure, "ENABLE_ACTOR_SYSTEM=false")
	c.stop("c")

	c.run("flags set --all --rollout-percent=0", exitOK, "a     off")
	expectShare(t, 0, "restarted after the share 0", c.start("b"))
	c.run(turnOn, exitOK)
	expectShare(t, 10, "after the rollback", c.Nodes()...)

	c.run("rollout reset", exitOK, "settings decide")
	expectShare(t, 70, "restarted without a stored share", c.start("b", "ACTOR_ROLLOUT_PERCENT=70"))
	expectShare(t, 100, "running without a stored share", c.Nodes()[0])
}

func TestRolloutCommands(t *testing.T) {
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	a := startPolling(t, database, harness.InCluster("a", redis))
	b := startPolling(t, database, harness.InCluster("b", redis, a.GossipAddr()))
	runAt(t, a, "rollout pause", exitFailure, "no rollout is under way")
	runAt(t, a, "rollout start --steps=50:1h,10:1h", exitFailure, "must rise")
	runAt(t, a, "rollout start --steps=", exitFailure, "is empty")
	runAt(t, a, turnOff, exitOK)
	runAt(t, a, "rollout start", exitOK, "step 1 of 3", "[10% for 1 day]  50% for 2 days  100% for 7 days")
	awaitShare(t, 10, a, b)
	runAt(t, b, "rollout start", exitFailure, "under way")
	runAt(t, b, "rollout pause", exitOK, "is paused")
	runAt(t, a, "rollout --json", exitUnderWay, `"state": "paused"`)
	runAt(t, a, "status --urgent", exitOK, "note     rollout", "paused at 10%")
	runAt(t, b, "rollout resume", exitOK)

	t.Log("a node with actors off holds the plan, and stays off")
	off := startPolling(t, database, harness.InCluster("c", redis, a.GossipAddr()), harness.Actors(false))
	runAt(t, b, "rollout advance", exitOK, "step 2 of 3")
	awaitShare(t, 50, a, b)
	awaitRollout(t, a, admin.RolloutHeld, "0% on node c")
	harness.Await(t, "c to read the share", func() bool { return statusOf(t, off).RolloutPercent == 50 })
	expectShare(t, 0, "turned off by the setting", off)

	runAt(t, b, "rollout abort", exitOK)
	expectShare(t, 0, "aborted", a, b)
	runAt(t, a, "rollout --watch", exitCheckFailed, "has ended in step 2 of 3. The stored share is 0%.")

	t.Log("without traffic, only a command ends a step")
	if err := off.Server.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	runAt(t, a, "rollout start --steps=30:1s", exitOK)
	awaitRollout(t, a, admin.RolloutHeld, "too little traffic")
	runAt(t, a, "rollout advance", exitOK)
	runAt(t, b, "rollout --watch", exitOK, "is done. The stored share is 30%.")

	runAt(t, a, "rollout start", exitOK)
	runAt(t, a, "flags set --all --rollout-percent=20", exitOK)
	runAt(t, a, "rollout", exitCheckFailed, "The stored share is 20%", "An operator has set the share")
}

func TestSettingStartsOnePlan(t *testing.T) {
	database := harness.SQLite(t)
	withPlan := func(cfg *config.Config) { cfg.Actors.Plan = "20:1h,100:1h" }
	n := startPolling(t, database)
	restart := func(want int, when string, options ...harness.Option) {
		t.Helper()
		if err := n.Server.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		n = startPolling(t, append(options, database, withPlan)...)
		expectShare(t, want, when, n)
	}
	runAt(t, n, turnOff, exitOK)
	restart(0, "during a rollback")
	restart(0, "with actors off", harness.Actors(false))
	restart(20, "with actors on")
	runAt(t, n, "rollout advance", exitOK)
	restart(100, "in the second step")
	harness.Await(t, "the time of the step to count", func() bool {
		r, err := n.Admin(t).Rollout(t.Context())
		return err == nil && r.SecondsLeft < 3600
	})
	runAt(t, n, "rollout abort", exitOK)
	restart(0, "after an abort")
}

func TestRolloutOutlastsAnOutageAndALostWrite(t *testing.T) {
	database := servers.Postgres(t)
	proxy, proxied := network.ProxyURL(t, database)
	n := startPolling(t, harness.ShortLease(harness.Postgres(proxied)))
	defer proxy.Restore()
	runAt(t, n, "rollout start", exitOK)
	proxy.Cut()
	runAt(t, n, "rollout", exitFailure)
	harness.Await(t, "a report to fail", func() bool {
		_, _, metrics := harness.Get(t, n.URL+"/metrics")
		return !strings.Contains(metrics, `background_job_runs_total{name="judge_rollout",outcome="error"} 0`)
	})
	proxy.Restore()
	awaitRollout(t, n, admin.RolloutHeld, "An outage")

	t.Log("a failover loses the second step")
	execSQL(t, database, `CREATE TABLE standby AS SELECT * FROM catbird_rollout`)
	const failOver = `DELETE FROM catbird_rollback; UPDATE catbird_rollout SET (version, percent, set_at, plan) = (SELECT version, percent, set_at, plan FROM standby)`
	runAt(t, n, "rollout advance", exitOK)
	awaitShare(t, 50, n)
	execSQL(t, database, failOver)
	awaitShare(t, 10, n)

	t.Log("a failover loses a rollback")
	runAt(t, n, "rollout advance", exitOK)
	runAt(t, n, "rollout abort", exitOK)
	execSQL(t, database, failOver)
	awaitRollout(t, n, admin.RolloutHeld, "Actors serve 0%")
	expectShare(t, 0, "after the failover", n)
}

func TestOnlyANewDuplicateEpochRollsBack(t *testing.T) {
	database := servers.Postgres(t)
	url, alerts := receiveAlerts(t)
	n := startPolling(t, harness.Postgres(database), func(cfg *config.Config) { cfg.Alerts.URL = config.Secret(url) })
	client := harness.Client(t, func(*catbird.Config) {}, n.URL)
	groups := harness.NewGroups(t, client, 3, 2)
	execSQL(t, database, `DROP INDEX catbird_messages_epoch`)
	// A commit without catbird_v is the legacy server's.
	commit := func(group int, version *int) {
		execSQL(t, database, `INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at, catbird_v)
			SELECT gen_random_uuid()::text, $1, $2, 'commit', 77, 100 + count(*), 'c', now(), $3 FROM messages`, groups[group].ID, groups[group].Members[0], version)
	}
	commit(0, new(1))
	commit(0, new(1))
	runAt(t, n, "rollout start", exitOK)
	commit(1, nil)
	commit(1, new(1))
	harness.Await(t, "both duplicates to be named", func() bool {
		code, out, _ := runTool(t, "rollout", "--node=https://"+n.InternalAddr())
		return code == exitUnderWay && strings.Count(out, "Not caused by actors: the duplicate epoch 77") == 2
	})

	commit(2, new(1))
	commit(2, new(1))
	expectRolledBack(t, n, alerts, "duplicate_epochs", groups[2].ID+" has a new duplicate epoch: 77")
	expectShare(t, 0, "after the duplicate", n)
	runAt(t, n, "rollout abort", exitOK)
	runAt(t, n, "status --urgent", exitOK, "No rollout is under way")
}
