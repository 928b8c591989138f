package main

import (
	"context"
	"fmt"

	"catbird/persistence/sqlite"
)

// embeddedFlags selects the embedded database.
type embeddedFlags struct {
	DataDir string `name:"data-dir" env:"DATA_DIR" default:"./data" help:"Directory of the embedded database."`
}

// backupFlags selects the embedded database. DATABASE_URL is read only to refuse it: after a
// transfer, a nightly job must not go on saving the abandoned database.
type backupFlags struct {
	embeddedFlags `embed:""`
	URL           string `name:"database-url" env:"DATABASE_URL" hidden:""`
}

func (f backupFlags) check() error {
	if f.URL != "" {
		return &usageError{fmt.Errorf("DATABASE_URL is set, so nodes do not use %s: use pg_dump and pg_restore for PostgreSQL, or unset DATABASE_URL", f.DataDir)}
	}
	return nil
}

type backupCmd struct {
	backupFlags `embed:""`
	File        string `arg:"" help:"File to create. It must not exist."`
}

// Run writes a backup.
func (c *backupCmd) Run(ctx context.Context, s streams) error {
	if err := c.check(); err != nil {
		return err
	}
	if err := sqlite.Backup(ctx, c.DataDir, c.File); err != nil {
		return err
	}
	_, err := fmt.Fprintf(s.out, "Saved the database in %s to %s.\n", c.DataDir, c.File)
	return err
}

type restoreCmd struct {
	backupFlags `embed:""`
	File        string `arg:"" help:"File that the command backup wrote. DATA_DIR must have no database."`
}

// Run restores a backup.
func (c *restoreCmd) Run(ctx context.Context, s streams) error {
	if err := c.check(); err != nil {
		return err
	}
	if err := sqlite.Restore(ctx, c.File, c.DataDir); err != nil {
		return err
	}
	_, err := fmt.Fprintf(s.out, "Restored %s to %s.\n", c.File, c.DataDir)
	return err
}
