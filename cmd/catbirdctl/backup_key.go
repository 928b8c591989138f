package main

import (
	"errors"
	"fmt"
	"os"

	"filippo.io/age"
)

type backupKeyCmd struct {
	File string `arg:"" help:"File to create for the secret key. It must not exist."`
}

// Run writes a new secret key in the format of age-keygen, and prints its public key.
func (c *backupKeyCmd) Run(t *tool) error {
	//nolint:staticcheck // A post-quantum public key has about 2,000 characters, too many for a setting that people copy.
	key, err := age.GenerateX25519Identity()
	if err != nil {
		return err
	}
	f, err := os.OpenFile(c.File, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "# public key: %s\n%s\n", key.Recipient(), key)
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(c.File))
	}
	fmt.Fprintf(t.err, "Move %s to a safe place off this machine. Without it, the encrypted backups cannot be restored.\n", sanitize(c.File))
	return printLine(t.out, "BACKUP_PUBLIC_KEY=%s", key.Recipient())
}
