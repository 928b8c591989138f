package upgrade

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"
	"time"

	"catbird/test/harness"
	"catbird/test/servers"
)

var record = flag.String("record", "", "build this released `commit`, and write its databases to testdata")

// recording holds the requests that created a database, with the responses of the release.
type recording struct {
	At     time.Time  `json:"at"`
	Writes []exchange `json:"writes"`
	Reads  []exchange `json:"reads"` // after all writes
}

func fixturePath(release, store, extension string) string {
	return filepath.Join("testdata", release+"-"+store+extension)
}

// buildRelease returns the path of a release's catbird-server.
func buildRelease(t *testing.T, release string) string {
	t.Helper()
	dir := t.TempDir()
	if err := harness.BuildCommit(t.Context(), release, dir); err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, "catbird-server")
}

// notPortable matches lines of pg_dump that are comments, or need psql or the same PostgreSQL version.
var notPortable = regexp.MustCompile(`(?m)^(--|\\|SET transaction_timeout).*\n`)

func recordRelease(t *testing.T, release string) {
	program, dir, url := buildRelease(t, release), t.TempDir(), servers.Postgres(t)

	recordRequests(t, program, release, "sqlite", "DATA_DIR="+dir)
	if wal, err := os.Stat(filepath.Join(dir, "catbird.db-wal")); err == nil && wal.Size() > 0 {
		t.Fatal("the release left changes in the write-ahead log")
	}
	writeCompressed(t, fixturePath(release, "sqlite", ".gz"), must(os.ReadFile(filepath.Join(dir, "catbird.db"))))

	recordRequests(t, program, release, "postgres", "DATABASE_URL="+url)
	cmd := exec.CommandContext(t.Context(), "pg_dump", "--inserts", "--no-owner", "--no-privileges", url)
	cmd.Env, cmd.Stderr = append(os.Environ(), "PGTZ=UTC"), t.Output()
	dump, err := cmd.Output()
	if err != nil {
		t.Fatalf("pg_dump: %v", err)
	}
	writeCompressed(t, fixturePath(release, "postgres", ".gz"), notPortable.ReplaceAll(dump, nil))
}

func recordRequests(t *testing.T, program, release, store, database string) {
	url, stop := startRelease(t, program, database)
	var r recording
	r.Writes, r.Reads = script(release)
	// The responses of the second round are kept. They depend only on the final state, which
	// includes the messages that the first reads marked as read.
	for _, list := range [][]exchange{r.Writes, r.Writes, r.Reads, r.Reads} {
		for i := range list {
			list[i].Response = list[i].succeed(t, url)
		}
	}
	stop()
	r.At = time.Now().UTC().Truncate(time.Second)
	if err := os.WriteFile(fixturePath(release, store, ".json"), append(must(json.MarshalIndent(r, "", "\t")), '\n'), 0o644); err != nil {
		t.Fatal(err)
	}
}

// startRelease runs a single node. It does not use the harness, which depends on log lines that
// 471b7d8 does not have.
func startRelease(t *testing.T, program, database string) (url string, stop func()) {
	host, port, err := servers.FreeAddress()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, "serve")
	cmd.Stderr = t.Output()
	cmd.Env = []string{
		database, "SERVER_HOST=" + host, "SERVER_PORT=" + port, "INTERNAL_HOST=" + host, "INTERNAL_PORT=0", "ENABLE_ACTOR_SYSTEM=true",
		"NODE_NAME=recorder", "RATE_LIMIT_RPS=0",
		"DEV_TOKENS=true", "JWT_SECRET=" + harness.Secret, "ENFORCE_JTI=false", "ENFORCE_LXM=false", "LOG_LEVEL=error", "DRAIN_DELAY=0s",
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed a node that was not stopped
	url = "http://" + host + ":" + port
	harness.Await(t, "the node to be ready", func() bool {
		status, _, _ := harness.Get(t, url+"/health/ready")
		return status == http.StatusOK
	})
	return url, func() {
		_ = cmd.Process.Signal(syscall.SIGTERM) // Wait reports a node that has exited early
		if err := cmd.Wait(); err != nil {
			t.Fatal(err)
		}
	}
}

func writeCompressed(t *testing.T, path string, data []byte) {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	must(z.Write(data))
	if err := z.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, b.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}
