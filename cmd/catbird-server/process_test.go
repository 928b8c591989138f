package main

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/server/config"
	"catbird/test/harness"
)

// asServerEnv is the environment variable that makes the test binary run as catbird-server.
const asServerEnv = "CATBIRD_TEST_AS_SERVER"

const leaseTTL = 2 * time.Second

func TestMain(m *testing.M) {
	if os.Getenv(asServerEnv) != "" {
		main()
		return
	}
	goleak.VerifyTestMain(m)
}

// serverCommand returns a command that runs catbird-server with only the settings in env.
func serverCommand(t *testing.T, env []string, args ...string) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, args...)
	cmd.Env = append([]string{asServerEnv + "=1", "CATBIRD_ENV_FILE=", "PATH=" + os.Getenv("PATH"), "HOME=" + t.TempDir(), "GORACE=" + os.Getenv("GORACE")}, env...)
	return cmd
}

// startNode returns a cluster with one node, "a", which runs as a child process.
func startNode(t *testing.T, node harness.Option, env ...string) *harness.Cluster {
	t.Helper()
	return harness.StartProcesses(t, harness.Config{Env: append(nodeEnv(node), env...)}, "a")
}

// nodeEnv returns the environment for a node with the database and actor setting of the option.
func nodeEnv(node harness.Option) []string {
	var c config.Config
	node(&c)
	return []string{
		asServerEnv + "=1", "LEASE_TTL=" + leaseTTL.String(), "RATE_LIMIT_RPS=0",
		"ENABLE_ACTOR_SYSTEM=" + strconv.FormatBool(bool(c.Actors.Enable)),
		"DATA_DIR=" + c.Database.DataDir, "DATABASE_URL=" + c.Database.URL.Reveal(),
	}
}
