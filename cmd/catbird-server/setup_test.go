package main

import (
	"os"
	"path/filepath"
	"testing"

	"catbird/test/tier"
)

func TestInstallerChecksLinesAndValues(t *testing.T) {
	tier.More(t)
	t.Parallel()
	for line, want := range map[string]string{
		"MESSAGE_RETENTION=6m":                     "months or minutes",
		"ALLOWED_ACCOUNTS=did:plc:a,\n  did:plc:b": "line 3 is not NAME=value",
	} {
		path := filepath.Join(t.TempDir(), "catbird.env")
		check(t, os.WriteFile(path, []byte("SERVICE_DID=did:web:chat.test\n"+line), 0o600))
		expectExit(t, nil, exitUsage, want, "setup", "settings", path)
	}
}
