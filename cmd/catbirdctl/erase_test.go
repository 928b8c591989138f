package main

import (
	"strings"
	"testing"

	"catbird/test/harness"
)

func TestExportAndErase(t *testing.T) {
	did := startNodeWithConvo(t, harness.SQLite(t)).Members[0]
	isMember := func() bool {
		code, stdout, stderr := runTool(t, "export", " https://bsky.app/profile/"+did)
		if code != exitOK {
			t.Fatalf("export: exit code %d: %s", code, stderr)
		}
		return strings.Contains(stdout, `{"kind":"membership",`)
	}
	for _, args := range [][]string{{"erase", did}, {"erase", "alice", "--yes"}, {"erase", did + "#phone", "--yes"}} {
		if code, _, _ := runTool(t, args...); code != exitFailure || !isMember() {
			t.Fatalf("%v: exit code %d, want a refusal that changes nothing", args, code)
		}
	}
	for _, args := range [][]string{{"export", did + "x"}, {"erase", did + "x", "--yes"}} {
		if code, stdout, stderr := runTool(t, args...); code != exitOK || !strings.HasPrefix(stdout+stderr, "nothing was found") {
			t.Errorf("%v: exit code %d: %s%s", args, code, stdout, stderr)
		}
	}
	if code, stdout, stderr := runTool(t, "erase", "<at://"+did+">.", "--yes"); code != exitOK || stdout != did+" is erased\n" || isMember() {
		t.Errorf("exit code %d: %s%s", code, stdout, stderr)
	}
}
