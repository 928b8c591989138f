package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/postgres/transfer"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/server/config"
	"catbird/server/decisions"
)

// progressInterval is the least time between two lines about the same step.
const progressInterval = time.Second

type transferCmd struct {
	embeddedFlags `embed:""`
	bucketFlags   `embed:""`
	URL           config.Secret `name:"database-url" env:"DATABASE_URL" help:"The PostgreSQL database to copy to: postgresql://…"`
}

// Run copies the embedded database to PostgreSQL, and its files to the bucket.
func (c *transferCmd) Run(ctx context.Context, s streams) error {
	if c.URL == "" {
		return &usageError{errors.New("DATABASE_URL: must name the PostgreSQL database to copy to")}
	}
	cfg, err := c.settings(c.DataDir, c.URL)
	if err != nil {
		return err
	}
	printer := progressPrinter{out: s.err}
	result, err := transfer.Run(ctx, transfer.Config{Dir: c.DataDir, URL: c.URL.Reveal(), Progress: printer.print})
	if err != nil {
		return err
	}
	// This failure is only a warning, because a full disk may be the reason for the transfer.
	if err := sqlite.MarkTransferred(c.DataDir); err != nil {
		warn(s, "catbird-server backup will not say that the embedded database is out of date: %v", err)
	}
	switch {
	case result.AlreadyFinished:
		fmt.Fprintln(s.out, "An earlier transfer of this database has finished. Nothing was changed in the tables.")
	case result.Copied < result.Rows:
		fmt.Fprintf(s.out, "Copied the remaining %d rows, and verified all %d.\n", result.Copied, result.Rows)
	default:
		fmt.Fprintf(s.out, "Copied and verified %d rows.\n", result.Rows)
	}
	return withDatabase(ctx, cfg, true, func(db persistence.Store) error { return transferRest(ctx, s, cfg, db) })
}

// transferRest transfers the data that is outside the embedded database: the record of bans and erasures, and the
// uploaded files.
func transferRest(ctx context.Context, s streams, cfg *config.Config, db persistence.Store) error {
	dataDir := cfg.Database.DataDir
	// After a restore, the record can have bans and erasures that the database lacks until a node has started.
	record := decisions.Set{}
	if err := decisions.InFile(decisions.FileOf(dataDir, "")).Read(ctx, record); err != nil {
		return err
	}
	lost, err := record.Lost(ctx, db)
	if err != nil {
		return err
	}
	for _, d := range lost {
		if err := db.ApplyDecision(ctx, d); err != nil {
			return err
		}
	}
	dir := server.FilesDir(dataDir)
	files, err := importFiles(ctx, s, cfg, db, blob.ReadDir(dir))
	if err != nil {
		return fmt.Errorf("the database is complete, but the files are not: %w; run the transfer again to continue", err)
	}
	if err := failIfAny(files.Unreadable.Count, storeName(cfg)); err != nil {
		return err
	}
	if cfg.Attachments.S3Bucket != "" {
		_, err = fmt.Fprintln(s.out, "Set DATABASE_URL and the bucket for the node, and start it. Then run: catbirdctl files take")
		return err
	}
	if _, err := os.Stat(dir); err == nil {
		if err := errors.Join(server.TakeFiles(ctx, cfg, noLog), giveToOwner(dataDir)); err != nil {
			return err
		}
		fmt.Fprintf(s.out, "The only copy of the files stays in %s. A cluster needs them in a bucket: see catbird-server import-files.\n", dir)
	}
	_, err = fmt.Fprintln(s.out, "Set DATABASE_URL for the node, and start it.")
	return err
}

// progressPrinter prints a line when a step begins, and then at intervals.
type progressPrinter struct {
	out     io.Writer
	step    transfer.Step
	printed time.Time
}

func (p *progressPrinter) print(now transfer.Progress) {
	if now.Step == p.step && time.Since(p.printed) < progressInterval {
		return
	}
	p.step, p.printed = now.Step, time.Now()
	if now.Total == 0 {
		fmt.Fprintf(p.out, "%s: %d rows (%s)\n", now.Step, now.Rows, now.Table)
		return
	}
	fmt.Fprintf(p.out, "%s: %d of %d rows, %d%% (%s)\n", now.Step, now.Rows, now.Total, 100*now.Rows/now.Total, now.Table)
}
