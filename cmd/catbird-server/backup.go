package main

import (
	"context"
	"errors"
	"fmt"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/server/config"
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
	backupFlags  `embed:""`
	bucketFlags  `embed:""`
	WithoutFiles bool   `name:"without-files" help:"Save only the database, if you back up the files in another way."`
	File         string `arg:"" optional:"" help:"File to create. It must not exist."`

	Auto    bool           `name:"auto" help:"Instead of FILE, make a nightly backup: write it to BACKUP_DIR, copy it to BACKUP_S3_BUCKET, and delete old ones."`
	Backups config.Backups `embed:"" group:"With --auto"`
}

// Run writes a backup.
func (c *backupCmd) Run(ctx context.Context, s streams) error {
	if c.Auto == (c.File != "") {
		return &usageError{errors.New("pass either the file to create, or --auto")}
	}
	if c.Auto {
		return c.runNightly(ctx, s)
	}
	if err := c.check(); err != nil {
		return err
	}
	return c.save(ctx, s, intoBackup)
}

// fileTarget returns where the listed files of a backup go.
type fileTarget func(listed persistence.LiveUploads, backup *sqlite.Draft) (filecopy.Target, error)

func intoBackup(_ persistence.LiveUploads, backup *sqlite.Draft) (filecopy.Target, error) {
	return backup, nil
}

// save writes a backup to c.File.
func (c *backupCmd) save(ctx context.Context, s streams, target fileTarget) error {
	if sqlite.IsTransferred(c.DataDir) {
		warn(s, "the database in %s was transferred to PostgreSQL, so this backup lacks everything since then: use pg_dump", c.DataDir)
	}
	if c.WithoutFiles {
		if err := sqlite.Backup(ctx, c.DataDir, c.File); err != nil {
			return err
		}
		_, err := fmt.Fprintf(s.out, "Saved the database in %s to %s, without files.\n", c.DataDir, c.File)
		return err
	}
	cfg, err := c.settings(c.DataDir, "")
	if err != nil {
		return err
	}
	sources, release, err := fileSources(ctx, cfg)
	if err != nil {
		return err
	}
	defer release()
	var files filecopy.Result
	progress := fileProgress(s)
	err = sqlite.Backup(ctx, c.DataDir, c.File, func(listed, live persistence.LiveUploads, draft *sqlite.Draft) error {
		to, err := target(listed, draft)
		if err != nil {
			return err
		}
		earlier := files.Copied
		result, err := filecopy.Copy(ctx, filecopy.Job{Listed: listed, Live: live, To: to, From: sources, Progress: progress})
		files = result
		files.Copied = min(earlier+result.Copied, result.Verified)
		return err
	})
	if err != nil {
		return err
	}
	fmt.Fprintf(s.out, "Saved the database in %s to %s.\n", c.DataDir, c.File)
	reportFiles(s, files, "the backup", cfg.Attachments.S3Bucket == "")
	// A file that was lost before must not stop the scripts that copy each backup to a safe place.
	return failIfAny(files.Unreadable.Count, "the backup")
}

// fileSources returns the places in which a node with these settings has stored files.
func fileSources(ctx context.Context, cfg *config.Config) (sources []filecopy.Source, release func(), err error) {
	dir := blob.ReadDir(server.FilesDir(cfg.Database.DataDir))
	if cfg.Attachments.S3Bucket == "" {
		return []filecopy.Source{dir}, func() {}, nil
	}
	bucket, release, err := server.OpenFiles(ctx, cfg)
	return []filecopy.Source{bucket, dir}, release, err
}
