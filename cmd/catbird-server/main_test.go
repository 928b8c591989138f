package main

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// runServer runs catbird-server until it exits.
func runServer(t *testing.T, env []string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	cmd := serverCommand(t, env, args...)
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	limit := time.AfterFunc(harness.DefaultTimeout, func() { _ = cmd.Process.Kill() })
	defer limit.Stop()
	_ = cmd.Wait() // the exit code is checked by callers
	return cmd.ProcessState.ExitCode(), out.String(), errs.String()
}

// The tests in server/config cover more settings.
func TestInvalidSettings(t *testing.T) {
	tier.More(t)
	for _, test := range []struct {
		env  string
		args []string
		want string
	}{
		{env: "ENABLE_ACTOR_SYSTEM=", want: "ENABLE_ACTOR_SYSTEM"},
		{env: "DATABASE_URL=postgresql://u:hunter2@h:x/d", want: "DATABASE_URL"},
		{env: "DATABASE_URL=postgresql://catbird:abc@hunter2@db/x", want: "%40"},
		{env: "DATABASE_URL=postgresql://catbird:abc@hunter2@db/x", args: []string{"migrate"}, want: "%40"},
		{env: "DATABASE_URL=postgresql://catbird:abc@hunter2@db/x", args: []string{"export-files", "files"}, want: "%40"},
		{args: []string{"--database-url=postgresql://catbird:abc", "hunter2@db/x"}, want: "with quotes"},
		{env: "MESSAGE_RETENTION=6m", want: `write "6 months" or "6 minutes"`},
		{env: "JWT_SECRET=hunter2", want: "DEV_TOKENS"},
		{env: "JWT_SECRET=hunter2", args: []string{"--dev-tokens"}, want: "JWT_SECRET"},
		{args: []string{"--nonsense"}, want: "--nonsense"},
		{args: []string{"explode"}, want: "explode"},
	} {
		t.Run(test.env+strings.Join(test.args, " "), func(t *testing.T) {
			code, _, stderr := runServer(t, []string{"SERVICE_DID=did:web:chat.test", test.env, "DATA_DIR=" + t.TempDir()}, test.args...)
			var lines []string
			for line := range strings.Lines(stderr) {
				if strings.Contains(line, "error:") {
					lines = append(lines, line)
				}
			}
			if code != exitUsage || len(lines) != 1 || !strings.Contains(lines[0], test.want) || strings.Contains(stderr, "hunter2") {
				t.Errorf("got exit code %d and %q; want %d and one line with %s", code, stderr, exitUsage, test.want)
			}
		})
	}
}

func TestHelpAndVersion(t *testing.T) {
	tier.More(t)
	code, out, _ := runServer(t, nil, "serve", "--help")
	for _, variable := range config.Vars() {
		if !strings.Contains(out, "$"+variable) {
			t.Errorf("--help does not list %s", variable)
		}
	}
	if code != 0 || !strings.Contains(out, "default 100000") {
		t.Errorf("--help: got exit code %d, want 0 and the defaults in the output:\n%s", code, out)
	}
	for _, args := range [][]string{{"version"}, {"--version"}} {
		if code, out, _ := runServer(t, nil, args...); code != 0 || strings.TrimSpace(out) == "" || strings.Count(out, "\n") != 1 {
			t.Errorf("%v: got exit code %d and %q, want 0 and one line", args, code, out)
		}
	}
}

func TestMigrate(t *testing.T) {
	tier.More(t)
	url := servers.Postgres(t)
	for range 2 { // migrating is idempotent
		if code, _, stderr := runServer(t, []string{"DATABASE_URL=" + url}, "migrate"); code != 0 {
			t.Errorf("migrate: got exit code %d, want 0: %s", code, stderr)
		}
	}
	code, _, stderr := runServer(t, []string{"DATABASE_URL=postgresql://127.0.0.1:1/x"}, "migrate", "--timeout=500ms")
	if code != exitFailure || !strings.Contains(stderr, "error:") {
		t.Errorf("without a database: got exit code %d and %q, want %d and an error", code, stderr, exitFailure)
	}
}

func TestDataDirInUse(t *testing.T) {
	tier.More(t)
	dir := t.TempDir()
	startNode(t, harness.DataDir(dir), actorsOff)
	code, _, stderr := runServer(t, []string{"DATA_DIR=" + dir, "SERVER_PORT=0", "INTERNAL_PORT=0", "SERVICE_DID=did:web:chat.example.org"})
	if code != exitFailure || !strings.Contains(stderr, "in use") {
		t.Errorf("got exit code %d and %q, want %d and an error that the directory is in use", code, stderr, exitFailure)
	}
}
