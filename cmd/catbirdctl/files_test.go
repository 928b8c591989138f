package main

import (
	"bytes"
	"strings"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/server/decisions"
	"catbird/test/harness"
	"catbird/test/sqlitetest"
)

func TestFilesOfAnotherDatabase(t *testing.T) {
	t.Parallel()
	dataDir := sqlitetest.Dir(t)
	dir, err := blob.OpenDir(dataDir + "/blobs")
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		if err := blob.Write(t.Context(), dir, persistence.UploadKey(conversation.NewUploadID()), []byte("x")); err != nil {
			t.Fatal(err)
		}
	}
	record := `{"did":"did:plc:a","action":"erase","at":"2026-01-01T00:00:00Z"}`
	if err := decisions.InFile(decisions.FileOf(dataDir, "staging")).Write(t.Context(), []byte(record)); err != nil {
		t.Fatal(err)
	}
	node := harness.Start(t, harness.DataDir(dataDir))
	for _, step := range []struct {
		command string
		code    int
		want    string
	}{
		{"files sweep --delete 3", exitFailure, "lacks 3 of 3 files"},
		{"files", exitOK, "does not belong to this database"},
		{"nodes", exitOK, "files foreign"},
		{"files take", exitFailure, "--force"},
		{"files take --force", exitOK, "catbirdctl decisions --discard 1"},
		{"decisions", exitOK, "locked out until you decide"},
		{"decisions --repeat 2", exitFailure, "nothing was changed"},
		{"decisions --repeat 1 --discard 1", exitFailure, "together"},
		{"decisions --discard 1", exitOK, "No ban or erasure waits"},
		{"files sweep", exitOK, "catbirdctl files sweep --delete 3"},
		{"files sweep --delete 2", exitFailure, "nothing was deleted"},
		{"files sweep --delete=-1", exitFailure, "negative"},
		{"files sweep --delete 3", exitOK, "It deleted 3"},
	} {
		var out bytes.Buffer
		args := append(strings.Fields(step.command), "--node", "https://"+node.InternalAddr())
		if code := run(args, streams{out: &out, err: &out}, func(int) {}); code != step.code || !strings.Contains(out.String(), step.want) {
			t.Fatalf("%s: exit code %d, want %d with %q:\n%s", step.command, code, step.code, step.want, &out)
		}
	}
}
