package sqlite

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// SecretsDir is the directory in a data directory that has the keys which a node has created. Backups include it.
const SecretsDir = "secrets"

// secretsTable exists only in backups, and in a database that release 0.3 has restored from one.
const secretsTable = "catbird_backup_secrets"

// addSecrets copies the secrets of the data directory dir to the draft.
func (d *Draft) addSecrets(dir string) error {
	if _, err := d.c.exec(`DROP TABLE IF EXISTS main.` + secretsTable); err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Join(dir, SecretsDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if _, err := d.c.exec(`CREATE TABLE main.` + secretsTable + ` (name TEXT PRIMARY KEY, data BLOB)`); err != nil {
		return err
	}
	for _, entry := range entries {
		if !entry.Type().IsRegular() || strings.HasPrefix(entry.Name(), ".") { // the node is still writing it
			continue
		}
		data, err := os.ReadFile(filepath.Join(dir, SecretsDir, entry.Name()))
		if err != nil {
			return err
		}
		if _, err := d.c.exec(`INSERT INTO main.`+secretsTable+` VALUES (?1, ?2)`, entry.Name(), data); err != nil {
			return err
		}
	}
	return nil
}

// extractSecrets moves the secrets of the draft to the data directory dir.
func (d *Draft) extractSecrets(dir string) (err error) {
	if found, err := hasTable(d.c, secretsTable); !found {
		return err
	}
	type secret struct {
		name string
		data []byte
	}
	secrets, err := selectAll(d.c, func(s *secret) []any { return []any{&s.name, &s.data} }, `SELECT name, data FROM main.`+secretsTable)
	if err != nil {
		return err
	}
	dir = filepath.Join(dir, SecretsDir)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	for _, s := range secrets {
		path := filepath.Join(dir, s.name)
		if filepath.Dir(path) != dir {
			return fmt.Errorf("the backup has a secret with the invalid name %q", s.name)
		}
		if err := errors.Join(os.WriteFile(path, s.data, 0o600), syncPath(path)); err != nil {
			return err
		}
	}
	_, err = d.c.exec(`DROP TABLE main.` + secretsTable)
	return errors.Join(err, syncPath(dir))
}
