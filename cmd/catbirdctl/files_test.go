package main

import (
	"bytes"
	"strings"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/blob"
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
		{"files take --force", exitOK, "it belongs to this database"},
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
