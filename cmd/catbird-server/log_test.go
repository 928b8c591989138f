package main

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestLogHasWhatOperatorsSearchFor(t *testing.T) {
	tier.More(t)
	t.Parallel()
	database, url := network.ProxyURL(t, servers.Postgres(t))
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	check(t, err)
	node := serverCommand(t, []string{
		"DATABASE_URL=" + url, "DATA_DIR=" + t.TempDir(), "SERVER_HOST=127.0.0.1", "SERVER_PORT=0", "INTERNAL_PORT=0", "DEV_TOKENS=true", "JWT_SECRET=" + harness.Secret,
		"ENABLE_ACTOR_SYSTEM=1", "RUST_LOG=catbird_server=debug,sqlx=warn",
	})
	node.Stderr = log
	check(t, node.Start())
	defer func() { _, _, _ = node.Process.Kill(), node.Wait(), log.Close() }()
	grep := func(pattern string) (found []string) {
		t.Helper()
		harness.Await(t, pattern, func() bool {
			text, _ := os.ReadFile(log.Name())
			found = regexp.MustCompile(pattern).FindStringSubmatch(string(text))
			return found != nil
		})
		return found
	}
	grep("node ready")
	client := harness.Client(t, nil, "http://"+grep(`"clients":"(.*?)"`)[1])
	g := harness.NewGroup(t, client, 1)
	_, err = client.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("hello")})
	check(t, err)
	grep("DEBUG.*actor_registry")
	database.Cut()
	grep("ERROR.*database pool")
}

func TestLogLevelPrecedesRustLog(t *testing.T) {
	tier.More(t)
	t.Parallel()
	dir := "DATA_DIR=" + t.TempDir()
	expectExit(t, []string{dir, "RUST_LOG=error", "LOG_LEVEL=info"}, exitOK, "database ready", "migrate")
	expectExit(t, []string{dir, "RUST_LOG=loud"}, exitOK, "RUST_LOG has no level", "migrate")
}
