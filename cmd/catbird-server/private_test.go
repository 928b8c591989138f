package main

import (
	"os"
	"path/filepath"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

const staying, leaving, joining = "did:plc:staying", "did:plc:leaving", "did:plc:joining"

func private(c *config.Config) {
	c.Moderation.Private, c.Moderation.Contact = new(config.Switch(true)), "the operator"
}

// expectAdmitted does not wait: the list must apply to the first request.
func expectAdmitted(t *testing.T, n *harness.Node, want map[string]bool) {
	t.Helper()
	for did, admitted := range want {
		_, err := harness.Client(t, nil, n.URL).As(did).GetConvos(t.Context(), 1, "")
		if admitted && err != nil || !admitted && catbird.NameOf(err) != conversation.AccountNotAllowed {
			t.Errorf("%s gets %v; should be admitted: %v", did, err, admitted)
		}
	}
}

func changeList(t *testing.T, n *harness.Node, list map[string]bool) {
	t.Helper()
	for did, allowed := range list {
		change := n.Admin(t).Disallow
		if allowed {
			change = n.Admin(t).Allow
		}
		_, err := change(t.Context(), did)
		check(t, err)
	}
}

func TestAllowedAccountsSurviveRestoreAndTransfer(t *testing.T) {
	tier.More(t)
	dir, backup := filepath.Join(t.TempDir(), "data"), filepath.Join(t.TempDir(), "backup.db")
	check(t, os.Rename(sqlitetest.Dir(t), dir))
	n := harness.Start(t, harness.DataDir(dir), private)
	changeList(t, n, map[string]bool{staying: true, leaving: true})
	expectExit(t, nil, exitOK, "Saved", "backup", "--data-dir", dir, backup)
	changeList(t, n, map[string]bool{leaving: false, joining: true})
	n.Server.Kill()
	want := map[string]bool{staying: true, leaving: false, joining: true}

	check(t, os.Rename(dir, dir+".old"))
	expectExit(t, nil, exitOK, "Restored", "restore", "--data-dir", dir, backup)
	n = harness.Start(t, harness.DataDir(dir), private)
	expectAdmitted(t, n, want)
	stop(t, n)

	url := servers.Postgres(t)
	expectExit(t, nil, exitOK, "", "transfer", "--data-dir", dir, "--database-url", url)
	expectAdmitted(t, harness.Start(t, harness.Postgres(url), private), want)
}

func TestServiceOpensOnlyOnRequest(t *testing.T) {
	tier.More(t)
	for name, database := range map[string]harness.Option{"embedded": harness.SQLite(t), "PostgreSQL": harness.Postgres(servers.Postgres(t))} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for i, start := range []struct {
				setting        string
				listed, public bool
			}{
				{"ALLOWED_ACCOUNTS=" + leaving, true, false},
				{"ALLOWED_ACCOUNTS=", false, false},
				{"PRIVATE_SERVICE=", false, false},
				{"PRIVATE_SERVICE=false", true, true},
				{"PRIVATE_SERVICE=", true, true},
			} {
				env := []string{start.setting}
				if name == "PostgreSQL" {
					env = append(env, "DATA_DIR="+t.TempDir()) // as in a new pod
				}
				c := startNode(t, database, env...)
				if i == 0 {
					_, err := c.Admin("a").Allow(t.Context(), staying)
					check(t, err)
				}
				n, err := c.Node("a")
				check(t, err)
				expectAdmitted(t, n, map[string]bool{staying: true, leaving: start.listed, joining: start.public})
				_, err = c.Stop(t.Context(), "a")
				check(t, err)
			}
		})
	}
}

// Release 0.6 recorded whether the service is private only in a file, and not in the database.
func TestListIsEmptiedDuringTheUpgrade(t *testing.T) {
	tier.More(t)
	t.Parallel()
	dir := sqlitetest.Dir(t)
	check(t, config.WriteSecretFile(accessPath(dir), "PRIVATE_SERVICE=false\nOPERATOR_CONTACT=\"\"\nALLOWED_ACCOUNTS="+leaving+"\n"))
	n, err := startNode(t, harness.DataDir(dir)).Node("a")
	check(t, err)
	expectAdmitted(t, n, map[string]bool{leaving: false, joining: false})
}

func TestLogSaysThatTheServiceIsPrivate(t *testing.T) {
	tier.More(t)
	c := harness.StartProcesses(t, harness.Config{Env: append(nodeEnv(harness.SQLite(t)), "PRIVATE_SERVICE=true", "OPERATOR_CONTACT=me")}, "a")
	n, err := c.Node("a")
	check(t, err)
	harness.Await(t, "the log line", func() bool {
		return n.Logged("the service is private, and no account is allowed")
	})
}

// A backup that is restored at another address counts as another database. The node repeats the later changes of the
// allowed accounts only after the operator confirms them, but locks a disallowed account out at once.
func TestUnconfirmedDisallowLocksOut(t *testing.T) {
	tier.More(t)
	url, dir := servers.Postgres(t), harness.DataDir(t.TempDir())
	n := harness.Start(t, harness.Postgres(url), dir, private)
	changeList(t, n, map[string]bool{staying: true, leaving: true})
	stop(t, n)
	backup := harness.Postgres(servers.CopyPostgres(t, url))
	n = harness.Start(t, harness.Postgres(url), dir, private)
	changeList(t, n, map[string]bool{leaving: false, joining: true})
	stop(t, n)

	n = harness.Start(t, backup, dir, func(c *config.Config) { c.Moderation.Private = new(config.Switch(false)) })
	expectAdmitted(t, n, map[string]bool{leaving: true})
	stop(t, n)
	n = harness.Start(t, backup, dir, private)
	expectAdmitted(t, n, map[string]bool{staying: true, leaving: false, joining: false})
	_, err := n.Admin(t).ResolveDecisions(t.Context(), admin.Resolution{Repeat: 2})
	check(t, err)
	expectAdmitted(t, n, map[string]bool{staying: true, leaving: false, joining: true})
}
