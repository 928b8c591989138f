package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/server/backups"
	"catbird/server/config"
)

// runNightly makes a backup in BACKUP_DIR, copies it to the bucket, and deletes the expired ones in both.
func (c *backupCmd) runNightly(ctx context.Context, s streams) error {
	if err := c.Backups.Check(c.Attachments); err != nil {
		return &usageError{err}
	}
	switch {
	case c.Backups.Days == 0:
		fmt.Fprintln(s.out, "No backup was made, because BACKUP_DAYS is 0.")
		return nil
	case c.URL != "":
		fmt.Fprintln(s.out, "No backup was made, because the node uses PostgreSQL. Back that up with pg_dump: see docs/postgresql.md.")
		return nil
	}
	c.WithoutFiles = c.WithoutFiles || !bool(c.Backups.Files)
	size, err := sqlite.SpaceForBackup(ctx, c.DataDir, c.Backups.Dir, !c.WithoutFiles && !c.sharesFiles())
	if err != nil {
		return err
	}
	dir, err := backups.OpenDir(ctx, c.Backups.Dir)
	if err != nil {
		return fmt.Errorf("BACKUP_DIR: %w", err)
	}
	defer dir.Close()
	backup := backups.Next(c.Backups.Dir, time.Now())
	c.File, backup.Size = backup.Name, size
	replaced, err := c.makeRoom(ctx, s, dir, backup)
	if err != nil {
		return err
	}
	incomplete := c.save(ctx, s, func(listed persistence.LiveUploads, draft *sqlite.Draft) (filecopy.Target, error) {
		if !c.sharesFiles() {
			return draft, nil
		}
		if err := draft.MarkFilesShared(); err != nil {
			return nil, err
		}
		return dir.Share(ctx, backup, listed)
	})
	info, err := os.Stat(backup.Name)
	if err != nil {
		return cmp.Or(incomplete, err)
	}
	backup.Size = info.Size()
	// A backup that lacks files is worth a copy, but does not replace the earlier ones.
	prune := incomplete == nil
	if prune {
		err = errors.Join(removeBackups(s, replaced), c.removeExpired(s, backup), dir.Sweep(ctx, nil))
	}
	return errors.Join(incomplete, err, c.copyToBucket(ctx, s, dir, backup, prune))
}

func (c *backupCmd) sharesFiles() bool { return bool(c.Backups.ShareFiles) && !c.WithoutFiles }

// filesToShare returns the sizes of the files that the next backup will share.
func (c *backupCmd) filesToShare(ctx context.Context) (map[string]int64, error) {
	if !c.sharesFiles() {
		return nil, nil
	}
	live, err := sqlite.OpenReader(ctx, filepath.Join(c.DataDir, server.EmbeddedFile))
	if err != nil {
		return nil, err
	}
	sizes, err := filecopy.Sizes(ctx, live)
	return sizes, errors.Join(err, live.Close())
}

// makeRoom deletes backups early if the next one would not fit. It returns those that must go afterward.
func (c *backupCmd) makeRoom(ctx context.Context, s streams, dir *backups.Dir, next backups.Backup) ([]backups.Backup, error) {
	shared, err := c.filesToShare(ctx)
	if err != nil {
		return nil, err
	}
	room, err := dir.Measure(ctx, next, shared, c.Backups.Days)
	if err != nil {
		return nil, fmt.Errorf("BACKUP_DIR: %w", err)
	}
	before, after, err := room.Displaced()
	if err != nil {
		return nil, fmt.Errorf("no room in %s: %w", c.Backups.Dir, err)
	}
	if len(before) > len(backups.Expired(append(room.All, next), room.Days)) {
		warn(s, "the disk of %s has no room for all backups of %d days, so some are deleted early", c.Backups.Dir, room.Days)
	}
	return after, errors.Join(removeBackups(s, before), dir.Sweep(ctx, shared))
}

func (c *backupCmd) removeExpired(s streams, latest backups.Backup) error {
	all, err := backups.List(c.Backups.Dir, latest.Time)
	if err != nil {
		return err
	}
	return removeBackups(s, backups.Expired(all, c.Backups.Days))
}

func removeBackups(s streams, old []backups.Backup) error {
	for _, b := range old {
		if err := os.Remove(b.Name); err != nil {
			return err
		}
		fmt.Fprintf(s.out, "Deleted %s.\n", b.Name)
	}
	return nil
}

func (c *backupCmd) copyToBucket(ctx context.Context, s streams, dir *backups.Dir, backup backups.Backup, prune bool) error {
	name := c.Backups.S3Bucket
	if name == "" {
		return nil
	}
	did, err := config.ServiceDIDOf(c.ServiceDID, c.Domain)
	if err != nil {
		return err
	}
	bucket, err := backups.OpenBucket(&c.Backups, did)
	if err != nil {
		return err
	}
	defer bucket.Close()
	if c.sharesFiles() {
		err = bucket.CopyFiles(ctx, dir, backup)
	}
	var key string
	if err == nil {
		key, err = bucket.Copy(ctx, backup)
	}
	if err != nil {
		advice := "check the bucket, and the settings that begin with BACKUP_S3_"
		if refusal, ok := errors.AsType[*blob.ResponseError](err); ok && refusal.Region != "" {
			advice = "set BACKUP_S3_REGION=" + refusal.Region
		}
		return fmt.Errorf("the backup is on this machine, but not in the bucket %s: %s: %w", name, advice, err)
	}
	fmt.Fprintf(s.out, "Copied it, encrypted, to %s in the bucket %s.\n", key, name)
	if !prune {
		return nil
	}
	if err := bucket.Prune(ctx, backup, c.Backups.Days); err != nil {
		return fmt.Errorf("cannot delete the old copies in the bucket %s: let the access key list and delete objects: %w", name, err)
	}
	return nil
}
