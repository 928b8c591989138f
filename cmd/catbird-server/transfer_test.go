package main

import (
	"bufio"
	"database/sql"
	"errors"
	"math/rand/v2"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"catbird/internal/workload"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/sqlitetest"
	"catbird/test/tier"
)

func TestTransferNeedsATarget(t *testing.T) {
	tier.More(t)
	expectExit(t, nil, exitUsage, "DATABASE_URL", "transfer")
}

// A nightly job does not have the node's settings, so it cannot see DATABASE_URL.
func TestBackupWarnsAfterATransfer(t *testing.T) {
	tier.Long(t, "transfers a database")
	dir := sqlitetest.Dir(t)
	expectWarning := func(want bool, flags ...string) {
		t.Helper()
		code, _, stderr := runServer(t, nil, append([]string{"backup", "--data-dir", dir, filepath.Join(t.TempDir(), "a.db")}, flags...)...)
		if code != exitOK || strings.Contains(stderr, "PostgreSQL") != want {
			t.Errorf("got exit code %d and %q; want a warning: %t", code, stderr, want)
		}
	}
	expectWarning(false)
	expectExit(t, []string{"DATA_DIR=" + dir, "DATABASE_URL=" + servers.Postgres(t)}, exitOK, "Set DATABASE_URL", "transfer")
	expectWarning(true)
	expectWarning(true, "--without-files")
	harness.Start(t, harness.DataDir(dir)) // The operator goes back.
	expectWarning(false)
}

// A node is killed under load, and then the transfer of its database is killed again and again.
// PostgreSQL still ends up with every acknowledged change.
func TestTransferSurvivesSIGKILL(t *testing.T) {
	tier.Long(t, "copies 60,000 rows in many attempts")
	dir, url := sqlitetest.Dir(t), servers.Postgres(t)
	env := []string{"DATA_DIR=" + dir, "DATABASE_URL=" + url}
	addLongConversation(t, dir)
	c := startNode(t, harness.DataDir(dir), actorsOn)
	load := harness.StartLoad(t, workload.Config{
		BaseURLs: []string{"http://a"}, HTTP: &http.Client{Transport: c.Transport()}, Conversations: 8, Members: 3, Clients: 4,
	})
	load.AwaitMore(t, 200)
	expectExit(t, env, exitFailure, "stop the node", "transfer")
	if _, err := c.Kill("a"); err != nil {
		t.Fatal(err)
	}
	load.Stop()

	random := rand.New(rand.NewPCG(1, 2))
	for _, step := range []string{"reading", "reading", "reading", "copying", "copying", "copying"} {
		killTransfer(t, env, step, time.Duration(random.IntN(300))*time.Millisecond)
	}
	killTransfer(t, env, "verifying", 0)
	expectExit(t, env, exitOK, "Set DATABASE_URL", "transfer")
	expectExit(t, env, exitOK, "Nothing was changed", "transfer")

	n := harness.Start(t, harness.Postgres(url), harness.Actors(true))
	load.Verify(t, harness.Client(t, nil, n.URL))
	expectCleanData(t, n)
}

// addLongConversation makes the transfer long enough to be killed in the middle of a table.
func addLongConversation(t *testing.T, dir string) {
	t.Helper()
	db, err := sql.Open("sqlite", filepath.Join(dir, "catbird.db"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = db.ExecContext(t.Context(), `
		INSERT INTO conversations (id, creator_did, created_at, updated_at, group_id, catbird_last_activity, catbird_seq)
		VALUES ('aa', 'did:plc:alice', 1, 1, 'aa', 1, 60000);
		WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 60000)
		INSERT INTO messages (id, convo_id, message_type, epoch, seq, created_at, ciphertext) SELECT 'm' || i, 'aa', 'app', 0, i, i, zeroblob(100) FROM n`)
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

// killTransfer sends SIGKILL to a transfer some time after it has printed the progress of a step.
func killTransfer(t *testing.T, env []string, step string, after time.Duration) {
	t.Helper()
	cmd := serverCommand(t, env, "transfer")
	stderr, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill := time.AfterFunc(2*time.Minute, func() { _ = cmd.Process.Kill() })
	defer kill.Stop()
	last, reached := "", false
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		if last = lines.Text(); !reached && strings.HasPrefix(last, step+": ") {
			reached = true
			kill.Reset(after)
		}
	}
	if err := cmd.Wait(); !reached || cmd.ProcessState.ExitCode() > 0 {
		t.Fatalf("%s: the transfer ended with %v: %s", step, err, last)
	}
	t.Logf("killed after %q", last)
}
