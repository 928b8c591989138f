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
	"catbird/persistence/filecopy"
	"catbird/server"
	"catbird/server/config"
	"catbird/server/files"
)

type exportFilesCmd struct {
	databaseFlags `embed:""`
	bucketFlags   `embed:""`
	Dir           string `arg:"" help:"Directory to copy to. It is created if it does not exist."`
}

// Run copies the files of a node to a directory.
func (c *exportFilesCmd) Run(ctx context.Context, s streams) error {
	cfg, err := c.settings(c.DataDir, c.URL)
	if err != nil {
		return err
	}
	sources, release, err := fileSources(ctx, cfg)
	if err != nil {
		return err
	}
	defer release()
	return withDatabase(ctx, cfg, false, func(db persistence.Store) error {
		if err := os.MkdirAll(c.Dir, 0o700); err != nil {
			return err
		}
		dir, err := blob.OpenDir(c.Dir)
		if err != nil {
			return err
		}
		result, err := filecopy.Copy(ctx, filecopy.Job{Listed: db, To: dir, From: sources, Progress: fileProgress(s)})
		if err != nil {
			return err
		}
		reportFiles(s, result, c.Dir, cfg.Attachments.S3Bucket == "")
		return failIfAny(result.Lacking(), c.Dir)
	})
}

type importFilesCmd struct {
	databaseFlags `embed:""`
	bucketFlags   `embed:""`
	Path          string `arg:"" help:"A directory that export-files wrote, a data directory or its directory blobs, or a backup."`
}

// Run gives a node the files that it lacks.
func (c *importFilesCmd) Run(ctx context.Context, s streams) error {
	cfg, err := c.settings(c.DataDir, c.URL)
	if err != nil {
		return err
	}
	info, err := os.Stat(c.Path)
	if err != nil {
		return &usageError{err}
	}
	if cfg.Attachments.S3Bucket == "" && containsFile([]string{c.Path, server.FilesDir(c.Path)}, server.FilesDir(c.DataDir)) {
		return &usageError{fmt.Errorf("%s is where the files would be copied to: set S3_BUCKET and the other settings of the bucket", c.Path)}
	}
	from := &salvage{files: []filecopy.Source{blob.ReadDir(c.Path), blob.ReadDir(server.FilesDir(c.Path))}}
	defer from.close()
	if !info.IsDir() {
		from.files = nil
		if _, err := from.addFiles(ctx, c.Path); err != nil {
			return err
		}
	}
	return withDatabase(ctx, cfg, true, func(db persistence.Store) error {
		result, err := importFiles(ctx, s, cfg, db, from.files...)
		if err != nil {
			return err
		}
		return failIfAny(result.Lacking(), storeName(cfg))
	})
}

// importFiles copies files to the bucket or the directory of cfg, and reports the result.
func importFiles(ctx context.Context, s streams, cfg *config.Config, db persistence.Store, from ...filecopy.Source) (result filecopy.Result, err error) {
	store, release, err := server.OpenFiles(ctx, cfg)
	if err != nil {
		return result, err
	}
	defer release()
	guard, releaseGuard, err := server.GuardFiles(ctx, cfg, db, noLog)
	if err != nil {
		return result, err
	}
	defer releaseGuard()
	result, err = filecopy.Copy(ctx, filecopy.Job{Listed: db, To: ownStore{store, guard}, From: from, Remove: store.Delete, Progress: fileProgress(s)})
	if cfg.Attachments.S3Bucket == "" && result.Copied > 0 {
		err = errors.Join(err, giveToOwner(cfg.Database.DataDir))
	}
	if err == nil {
		reportFiles(s, result, storeName(cfg), cfg.Attachments.S3Bucket == "")
	}
	return result, err
}

// ownStore writes only to a store that belongs to the database. Unlike the guard's own Put, it replaces a damaged
// file without waiting until a restarted database may delete.
type ownStore struct {
	blob.Store
	guard *files.Guard
}

func (o ownStore) Put(ctx context.Context, object blob.Object, body io.Reader) error {
	if err := o.guard.AllowUpload(ctx); err != nil {
		if status := o.guard.Status(); status.State == files.Foreign {
			return fmt.Errorf("the store for files is not this database's (%s): check the settings; after a restore, start a node and run catbirdctl files take first", status.Reason)
		}
		return fmt.Errorf("%w %s", err, o.guard.Status().Failure)
	}
	return o.Store.Put(ctx, object, body)
}

func storeName(cfg *config.Config) string {
	if bucket := cfg.Attachments.S3Bucket; bucket != "" {
		return "the bucket " + bucket
	}
	return server.FilesDir(cfg.Database.DataDir)
}

// fileProgress returns a function that prints a line at intervals.
func fileProgress(s streams) func(filecopy.Result) {
	printed := time.Now()
	return func(r filecopy.Result) {
		if time.Since(printed) >= progressInterval {
			printed = time.Now()
			fmt.Fprintf(s.err, "files: %d verified, %d of them copied\n", r.Verified, r.Copied)
		}
	}
}

// reportFiles says which files a place has, and warns of those that it lacks.
func reportFiles(s streams, r filecopy.Result, place string, maybeInBucket bool) {
	fmt.Fprintf(s.out, "Verified %d files in %s, and copied %d of them.\n", r.Verified, place, r.Copied)
	if r.Lacking() == 0 {
		return
	}
	warn(s, "%s lacks %d files: %d are missing, %d damaged and %d unreadable", place, r.Lacking(), r.Missing.Count, r.Damaged.Count, r.Unreadable.Count)
	for _, f := range []persistence.Finding{r.Missing, r.Damaged, r.Unreadable} {
		for _, e := range f.Examples {
			warn(s, "%s", e.Detail)
		}
	}
	if maybeInBucket && r.Missing.Count > 0 {
		warn(s, "if the node has a bucket, its files are there, and were not looked for")
	}
}

func failIfAny(lacking int64, place string) error {
	if lacking > 0 {
		return fmt.Errorf("%s is complete except for %d files", place, lacking)
	}
	return nil
}
