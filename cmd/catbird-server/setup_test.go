package main

import (
	"os"
	"testing"

	"catbird/test/tier"
)

func TestOnlyNewImplausibleValuesAreRefused(t *testing.T) {
	tier.More(t)
	t.Parallel()
	dir := t.TempDir()
	for name, text := range map[string]string{"/old": "6m\nMAX_MEMBERS=many", "/same": "6m", "/other": "12m"} {
		check(t, os.WriteFile(dir+name, []byte("SERVICE_DID=did:web:chat.test\nMESSAGE_RETENTION="+text), 0o600))
	}
	expectExit(t, nil, exitUsage, "only 6 minutes", "setup", "plausible", "--previous", dir+"/none", dir+"/same")
	expectExit(t, nil, exitOK, "", "setup", "plausible", "--previous", dir+"/old", dir+"/same")
	expectExit(t, nil, exitUsage, "only 12 minutes", "setup", "plausible", "--previous", dir+"/old", dir+"/other")
}
