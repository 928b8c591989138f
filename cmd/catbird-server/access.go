package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"catbird/persistence/sqlite"
	"catbird/server/config"
)

// A node with the embedded database records who may use the service in the file accessName. That file is among the
// node's secrets, which every backup includes. If the service was private, a restore copies the file to
// restoredAccessName. The node applies the restored file until its own settings say whether the service is private.
// This way, the service does not become public when the settings are lost together with the machine.
const (
	accessName         = "access.env"
	restoredAccessName = "restored-access.env"
)

func accessPath(dataDir string) string { return filepath.Join(dataDir, sqlite.SecretsDir, accessName) }

// formatAccess returns the settings that decide who is let in, as lines for catbird.env.
func formatAccess(m config.Moderation) string {
	private := strconv.FormatBool(m.SetsPrivate())
	if m.IsPrivate() && !m.SetsPrivate() {
		// PRIVATE_SERVICE=true would require OPERATOR_CONTACT, and PRIVATE_SERVICE=false would open the service once
		// ALLOWED_ACCOUNTS is emptied.
		private = ""
	}
	quote := strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace
	allowed, _ := m.Allowed() // the settings were checked
	return fmt.Sprintf("PRIVATE_SERVICE=%s\nOPERATOR_CONTACT=\"%s\"\nALLOWED_ACCOUNTS=%s\n", private, quote(m.OperatorContact()), strings.Join(allowed, ","))
}

func isPrivate(access map[string]string) bool {
	return access["PRIVATE_SERVICE"] != "false" || access["ALLOWED_ACCOUNTS"] != ""
}

// applyRecordedAccess makes the service private if it was private in the restored backup or at the node's last start.
// It does nothing if the settings already say whether the service is private. It applies the recorded ALLOWED_ACCOUNTS
// only after a restore. Without a restore, accounts are missing from the settings because the operator has removed
// them.
func applyRecordedAccess(c *config.Config) (restored bool, err error) {
	m := &c.Moderation
	if m.Private != nil || m.IsPrivate() {
		return false, nil
	}
	path := filepath.Join(c.Database.DataDir, restoredAccessName)
	if restored = exists(path); !restored {
		if path = accessPath(c.Database.DataDir); !c.Embedded() || !exists(path) {
			return false, nil
		}
	}
	access, err := config.ReadEnvFile(path)
	if err != nil {
		return false, fmt.Errorf("DATA_DIR: %w", err)
	}
	if m.WasPrivate = isPrivate(access); m.WasPrivate {
		m.Contact = cmp.Or(m.OperatorContact(), access["OPERATOR_CONTACT"])
	}
	if restored {
		m.AllowedAccounts = access["ALLOWED_ACCOUNTS"]
	}
	return restored, nil
}

// recordAccess writes the current settings to the file accessName, and deletes the file restoredAccessName once it no
// longer applies. The node must have locked its data directory. Failures are only logged, because a node must also
// start with a full disk.
func recordAccess(c *config.Config, restored bool, log *slog.Logger) {
	path, fromBackup := accessPath(c.Database.DataDir), filepath.Join(c.Database.DataDir, restoredAccessName)
	if restored {
		log.Warn("the service is private because its backup was: copy the lines of this file to your settings, with PRIVATE_SERVICE=true, or set PRIVATE_SERVICE=false", "file", fromBackup)
	} else if err := os.Remove(fromBackup); err != nil && exists(fromBackup) {
		log.Warn("cannot delete the restored settings", "error", err)
	}
	text := formatAccess(c.Moderation)
	if old, _ := os.ReadFile(path); string(old) == text || !c.Embedded() {
		return
	}
	if err := config.WriteSecretFile(path, text); err != nil {
		// A restore warns if the file is missing, but would trust an outdated file.
		_ = os.Remove(path)
		log.Warn("backups do not record whether the service is private, until the next start", "error", err)
	}
}

// restoreAccess returns the access settings that a restore has put into dataDir, or nil if the backup has none. If they
// make the service private, it also writes them to the file restoredAccessName.
func restoreAccess(dataDir string) (access map[string]string, err error) {
	text, err := os.ReadFile(accessPath(dataDir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if access = config.ParseEnvFile(string(text)); isPrivate(access) {
		err = writePrivate(filepath.Join(dataDir, restoredAccessName), bytes.NewReader(text))
	}
	return access, err
}

func reportAccess(s streams, access map[string]string) {
	switch {
	case access == nil:
		warn(s, "this backup does not record whether the service was private: if it was, set PRIVATE_SERVICE or ALLOWED_ACCOUNTS again before you start the node")
	case isPrivate(access):
		fmt.Fprintln(s.out, "The service was private, and stays so unless you set PRIVATE_SERVICE=false.")
	}
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
