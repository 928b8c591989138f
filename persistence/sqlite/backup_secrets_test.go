package sqlite_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"catbird/persistence/sqlite"
	"catbird/test/sqlitetest"
)

func TestBackupHasTheSecrets(t *testing.T) {
	dir, restored, file := sqlitetest.Dir(t), t.TempDir(), filepath.Join(t.TempDir(), "backup.db")
	openDir(t, dir)
	secret := []byte("the key of a certificate")
	expectNoError(t, os.Mkdir(filepath.Join(dir, sqlite.SecretsDir), 0o700))
	for _, name := range []string{"key.pem", ".unfinished.pem"} {
		expectNoError(t, os.WriteFile(filepath.Join(dir, sqlite.SecretsDir, name), secret, 0o600))
	}
	expectNoError(t, sqlite.Backup(t.Context(), dir, file))
	expectNoError(t, sqlite.Restore(t.Context(), file, restored))

	expectFiles(t, filepath.Join(restored, sqlite.SecretsDir), "key.pem")
	path := filepath.Join(restored, sqlite.SecretsDir, "key.pem")
	info, err := os.Stat(path)
	expectNoError(t, err)
	if got, err := os.ReadFile(path); !bytes.Equal(got, secret) || info.Mode() != 0o600 {
		t.Errorf("got %q, %v with mode %v", got, err, info.Mode())
	}
	if database, err := os.ReadFile(filepath.Join(restored, "catbird.db")); err != nil || bytes.Contains(database, secret) {
		t.Errorf("the secret stays in the restored database: %v", err)
	}
}
