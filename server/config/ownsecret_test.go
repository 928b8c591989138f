package config

import (
	"os"
	"path/filepath"
	"testing"
)

func TestOwnSecretIsPrivateAndStays(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	ensure := func() Secret {
		t.Helper()
		secret, err := EnsureOwnSecret(dir)
		stored, readErr := ReadOwnSecret(dir)
		if err != nil || readErr != nil || stored != secret {
			t.Fatalf("the secret was not stored: %v, %v", err, readErr)
		}
		if info, err := os.Stat(ownSecretPath(dir)); err != nil || info.Mode().Perm() != 0o600 {
			t.Fatalf("other users may read the secret: %v", err)
		}
		return secret
	}
	first := ensure()
	if ensure() != first {
		t.Error("the secret has changed")
	}
	if err := os.Truncate(ownSecretPath(dir), 0); err != nil {
		t.Fatal(err)
	}
	if second := ensure(); second == first || second == "" {
		t.Error("an empty file was not replaced")
	}
}
