package config

import (
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"catbird/persistence/sqlite"
)

// NewSecret returns a random value for CLUSTER_SECRET.
func NewSecret() Secret {
	secret := make([]byte, minSecretBytes)
	_, _ = rand.Read(secret) // never fails
	return Secret(base64.StdEncoding.EncodeToString(secret))
}

var errDamagedSecret = errors.New("has no valid secret")

func ownSecretPath(dataDir string) string {
	return filepath.Join(dataDir, sqlite.SecretsDir, "cluster-secret")
}

// ReadOwnSecret returns the secret that a node without CLUSTER_SECRET has stored in its data directory.
func ReadOwnSecret(dataDir string) (Secret, error) {
	path := ownSecretPath(dataDir)
	text, err := os.ReadFile(path)
	if err != nil {
		return "", err
	}
	secret := Secret(clean(string(text)))
	if found, _ := (Cluster{Secret: secret}).Secrets(); len(found) == 0 {
		return "", fmt.Errorf("%s %w", path, errDamagedSecret)
	}
	return secret, nil
}

// EnsureOwnSecret is like [ReadOwnSecret], but first stores a new secret if there is no valid one.
func EnsureOwnSecret(dataDir string) (Secret, error) {
	secret, err := ReadOwnSecret(dataDir)
	if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, errDamagedSecret) {
		return secret, err
	}
	secret = NewSecret()
	return secret, WriteSecretFile(ownSecretPath(dataDir), secret.Reveal()+"\n")
}

// WriteSecretFile replaces a file, in one step, with one that only its owner can read. It creates the directory if
// necessary.
func WriteSecretFile(path, content string) error {
	dir, name := filepath.Split(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, "."+name) // backups skip names that begin with a dot
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }() // it is gone after the rename
	_, err = f.WriteString(content)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
