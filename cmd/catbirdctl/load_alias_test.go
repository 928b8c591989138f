package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"catbird/internal/workload"
	"catbird/server/config"
	"catbird/test/harness"
)

func TestLoadAlias(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Auth.EnforceJTI, c.Auth.EnforceLXM = false, false })
	dir := t.TempDir()
	var tokens []byte
	for i := range 6 {
		token, err := harness.Token(harness.Secret, harness.DID("alias", i))
		if err != nil {
			t.Fatal(err)
		}
		tokens = append(tokens, token+"\n"...)
	}
	if err := os.WriteFile(filepath.Join(dir, "tokens"), tokens, 0o600); err != nil {
		t.Fatal(err)
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	for _, test := range []struct {
		args, want string
		code       int
	}{
		{ // the flags of release 471b7d8
			"-d 100ms --rate 50 --clients 2 --conversations 2 --members 2 --mix sendMessage=1 --payload random --size 64 --seed 2 --timeout 20s " +
				"--attempt-timeout 10s --attempts 2 --verify-timeout 1m --max-failed 0 --tokens tokens --json report.json --html report.html " +
				"--events events -q " + n.URL + " " + n.URL, "sendMessage", exitOK,
		},
		{"-d 1s --jwt-secret wrong --audience did:web:chat.test --conversations 1 " + n.URL, "catbird-load: error:", exitCheckFailed},
		{"-d 1s --jwt-secret x", "URL", exitFailure},
	} {
		cmd := exec.CommandContext(t.Context(), self, strings.Fields(test.args)...)
		cmd.Args[0], cmd.Dir, cmd.Env = "bin/"+loadAlias, dir, []string{actAsTool + "=1", "GORACE=" + os.Getenv("GORACE")}
		out, _ := cmd.CombinedOutput()
		if code := cmd.ProcessState.ExitCode(); code != test.code || !strings.Contains(string(out), test.want) {
			t.Errorf("%s: got exit code %d, want %d and %q:\n%s", test.args, code, test.code, test.want, out)
		}
	}
	var report workload.Report
	text, _ := os.ReadFile(filepath.Join(dir, "report.json"))
	if err := json.Unmarshal(text, &report); err != nil || !report.OK() {
		t.Errorf("report.json: %v:\n%s", err, text)
	}
}
