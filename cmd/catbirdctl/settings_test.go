package main

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/sqlitetest"
)

// startWithoutSecret starts a node without CLUSTER_SECRET, and gives the tool only its port.
func startWithoutSecret(t *testing.T, options ...harness.Option) *harness.Node {
	t.Helper()
	n := harness.Start(t, append(options, func(c *config.Config) { c.Cluster.Secret = "" })...)
	_, port, _ := net.SplitHostPort(n.InternalAddr())
	t.Setenv("INTERNAL_PORT", port)
	t.Setenv("CLUSTER_SECRET", "")
	return n
}

func expectNodes(t *testing.T, wantCode int, want string) {
	t.Helper()
	if code, stdout, stderr := runTool(t, "nodes"); code != wantCode || !strings.Contains(stdout+stderr, want) {
		t.Errorf("got exit code %d and %q; want %d and %q", code, stdout+stderr, wantCode, want)
	}
}

func TestOwnSecretOfASingleNode(t *testing.T) {
	dir := sqlitetest.Dir(t)
	n := startWithoutSecret(t, harness.DataDir(dir))
	expectNodes(t, exitUnreachable, "run this command as root or as the node's user")

	settings := filepath.Join(t.TempDir(), "catbird.env")
	if err := os.WriteFile(settings, []byte("DATA_DIR="+dir+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("CATBIRD_ENV_FILE", settings)
	expectNodes(t, exitOK, "ready")

	t.Setenv("CATBIRD_ENV_FILE", "")
	t.Setenv("DATA_DIR", dir)
	t.Setenv("CATBIRD_NODE", "https://"+n.InternalAddr())
	expectNodes(t, exitOK, "ready")
}

func TestNodeThatCannotStoreItsSecretClosesTheAdminAPI(t *testing.T) {
	dir := t.TempDir()
	// A file in place of the directory also stops root, who ignores permissions.
	if err := os.WriteFile(filepath.Join(dir, "secrets"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	n := startWithoutSecret(t, harness.Postgres(servers.Postgres(t)), harness.DataDir(dir))
	harness.NewGroup(t, harness.Client(t, nil, n.URL), 2)
	t.Setenv("DATA_DIR", dir)
	expectNodes(t, exitUnreachable, filepath.Join(dir, "secrets"))
}
