package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"catbird/internal/printable"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
	"catbird/router/admin"
	"catbird/server"
	"catbird/server/config"
)

// errCheckFailed results in the exit code exitCheckFailed. The command has already printed the
// reason.
var errCheckFailed = errors.New("a check failed")

type checkCmd struct {
	Database config.Secret `name:"database" env:"DATABASE_URL" help:"Check this database directly: postgresql://…, host=… dbname=… or the directory of an embedded database whose node is stopped. If empty, a running node does the check."`
	Since    string        `name:"since" help:"Check only data newer than this, such as 48h or 7d. By default, check all data."`

	Files       string             `name:"files" placeholder:"DIR" help:"With --database: look for the files in this directory, which catbird-server export-files wrote."`
	DataDir     string             `name:"data-dir" env:"DATA_DIR" help:"With a PostgreSQL database and no bucket: the data directory that has the files."`
	Attachments config.Attachments `embed:"" group:"The bucket, with --database"`
}

// Run checks the data.
func (c *checkCmd) Run(ctx context.Context, t *tool) error {
	since, err := admin.ParseSince(c.Since, time.Now())
	if err != nil {
		return fmt.Errorf("--since: %w", err)
	}
	var found persistence.Integrity
	if c.Database != "" {
		err = withDatabase(ctx, t.timeoutOr(checkTimeout), c.Database, func(ctx context.Context, db database) (err error) {
			if found, err = db.Integrity(ctx, since); err == nil {
				found.MissingFiles, err = c.findMissingFiles(ctx, t, db, since)
			}
			return err
		})
	} else {
		var node *admin.Client
		if node, err = t.connect(ctx, t.timeoutOr(checkTimeout)); err == nil {
			found, err = node.Integrity(ctx, c.Since)
		}
	}
	if err != nil {
		return err
	}
	return writeCheck(t, found, writeIntegrity, found.Clean())
}

// findMissingFiles looks for the files in the bucket or the directory that the flags name.
func (c *checkCmd) findMissingFiles(ctx context.Context, t *tool, db database, since time.Time) (none persistence.Finding, err error) {
	cfg := config.Default()
	cfg.Attachments = c.Attachments
	if err := cfg.CheckFiles(); err != nil {
		return none, err
	}
	switch {
	case c.Files != "":
		return filecopy.FindMissing(ctx, db, blob.ReadDir(c.Files), since)
	case cfg.Attachments.S3Bucket != "":
		bucket, release, err := server.OpenFiles(ctx, &cfg)
		if err != nil {
			return none, err
		}
		defer release()
		return filecopy.FindMissing(ctx, db, bucket, since)
	case !config.IsConnectionString(c.Database):
		missing, err := filecopy.FindMissing(ctx, db, blob.ReadDir(server.FilesDir(c.Database.Reveal())), since)
		if missing.Count > 0 {
			fmt.Fprintln(t.err, "catbirdctl: if the node has a bucket, set S3_BUCKET to look for the files there")
		}
		return missing, err
	case c.DataDir != "":
		return filecopy.FindMissing(ctx, db, blob.ReadDir(server.FilesDir(c.DataDir)), since)
	}
	uploads, err := db.ListUploads(ctx, "", 1)
	if len(uploads) > 0 {
		fmt.Fprintln(t.err, "catbirdctl: warning: the files were not checked: set S3_BUCKET or DATA_DIR, or let a node check with --database=")
	}
	return none, err
}

// database is the part of persistence.Store that the tool uses.
type database interface {
	persistence.LiveUploads
	Overview(ctx context.Context, convo string) (persistence.Overview, error)
	Integrity(ctx context.Context, since time.Time) (persistence.Integrity, error)
}

// withDatabase opens a database without migrating it, and calls f. location is a connection
// string or a directory. timeout limits the whole call.
func withDatabase(ctx context.Context, timeout time.Duration, location config.Secret, f func(context.Context, database) error) (err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	cfg := config.Default()
	if config.IsConnectionString(location) {
		cfg.Database.URL, cfg.Database.MaxConnections = location, 4
	} else {
		cfg.Database.DataDir = location.Reveal()
	}
	if err := cfg.CheckDatabase(); err != nil {
		return err
	}
	log := slog.New(slog.NewTextHandler(printable.NewWriter(os.Stderr), &slog.HandlerOptions{Level: slog.LevelWarn}))
	db, err := server.OpenExisting(ctx, &cfg, log)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	return f(ctx, db)
}
