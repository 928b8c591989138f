package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
)

// isolated keeps a node out of the others' gossip.
func isolated(c *config.Config) { c.Cluster.Label = "isolated" }

// The nodes a and b have sessions, but never meet c and d in gossip.
func TestCommandsReachOrNameEveryNode(t *testing.T) {
	database, redis := harness.ShortLease(harness.Postgres(servers.Postgres(t))), servers.Redis(t)
	const account, contact = "did:web:ann.test", "ann.example.test"
	c := harness.Start(t, database, harness.Actors(true), harness.InCluster("c", redis))
	d := harness.Start(t, database, harness.Actors(true), harness.InCluster("d", redis, c.GossipAddr()), func(cfg *config.Config) {
		cfg.Auth.JWTSecret += "x"
		cfg.Moderation.AllowedAccounts, cfg.Moderation.Contact = account, contact
	})
	expect := func(command string, wantCode int, patterns ...string) {
		t.Helper()
		code, out, stderr := runTool(t, append(strings.Fields(command), "--node=https://"+c.InternalAddr())...)
		for _, pattern := range patterns {
			if code != wantCode || !regexp.MustCompile(pattern).MatchString(out+stderr) {
				t.Errorf("%s: exit code %d, want %d and %s:\n%.2000s\n%s", command, code, wantCode, pattern, out, stderr)
			}
		}
	}
	await := func(pattern string) {
		t.Helper()
		harness.Await(t, pattern, func() bool {
			_, out, _ := runTool(t, "nodes", "--node=https://"+c.InternalAddr())
			return regexp.MustCompile(pattern).MatchString(out)
		})
	}
	debug := func() map[string]string {
		t.Helper()
		name := filepath.Join(t.TempDir(), "debug.zip")
		expect("debug --duration=10ms "+name, exitOK, "debug.zip")
		return unpack(t, name)
	}

	t.Log("hidden settings differ")
	await(`ALLOWED_ACCOUNTS`)
	expect("settings", exitOK, `JWT_SECRET +c +\[set\] \(variant 1\)\nJWT_SECRET +d +\[set\] \(variant 2\)\n`, `CLUSTER_SECRET +all +\[set\]\n`)
	for file, text := range debug() {
		if strings.Contains(text, account) || strings.Contains(text, contact) {
			t.Errorf("%s names an account", file)
		}
	}

	t.Log("an isolated node can be reached")
	b := harness.StartUnready(t, database, harness.Actors(true), harness.InCluster("b", redis), isolated)
	await(`\nb +joining`)
	expect("nodes", exitOK, "run: catbirdctl status")
	expect("settings", exitOK, `NODE_NAME +b +b\n`, `MAX_MEMBERS +all`)
	expect("log-level --only=b", exitOK, `\nb +info`)
	expect("top --every=100ms --json", exitOK, `"nodes": *\[\s*"b"`)
	expect(turnOff, exitOK, `\nb +off`)
	expectActors(t, false, "after a rollback", b, c, d)
	expect(turnOn, exitOK, `\nb +on`)
	expectActors(t, true, "after its end", b, c, d)
	expect("drain b", exitOK, "b is leaving")

	t.Log("one cannot be reached, and one has died")
	harness.StartUnready(t, database, harness.InCluster("a", redis), func(cfg *config.Config) { cfg.Cluster.Secret = wrongSecret })
	d.Server.Kill()
	await(`(?s)\na +joining.*\nd +gone`)
	const unreachable, died = `a: .*CLUSTER_SECRET is different`, "d has died"
	expect("settings", exitUnreachable, `MAX_MEMBERS +b,c `, unreachable, died)
	expect("log-level", exitUnreachable, unreachable, died)
	expect("top --every=100ms", exitOK, unreachable, died)
	for _, command := range []string{turnOff, turnOn} {
		expect(command, exitUnreachable, "changed on 2 of 3 nodes: node a, which is not a member", died)
	}
	expectActors(t, true, "beside an unreachable node", b, c)
	expect("drain d", exitFailure, died)
	expect("settings --only=d", exitFailure, died)
	files := debug()
	if about := files["about.txt"]; !regexp.MustCompile(unreachable).MatchString(about) || !strings.Contains(about, died) || files["node-b/node.json"] == "" {
		t.Errorf("the archive must have b, and name a and d:\n%s", about)
	}
}
