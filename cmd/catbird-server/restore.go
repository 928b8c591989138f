package main

import (
	"context"
	"fmt"
	"os"
	"slices"

	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/server/decisions"
)

type restoreCmd struct {
	backupFlags  `embed:""`
	From         []string `name:"from" sep:"none" placeholder:"PATH" help:"The previous data directory, a later backup or a copy of the record, from which to take later bans and erasures, and missing files. Repeat the flag for several. All directories DATA_DIR.old* are always used."`
	Key          string   `name:"key" placeholder:"FILE" help:"File with the secret key, if the backup is an encrypted copy from BACKUP_S3_BUCKET."`
	AllowMissing bool     `name:"allow-missing-files" help:"Restore a nightly backup even if files that it shares with others are not found."`
	File         string   `arg:"" help:"File that the command backup wrote. DATA_DIR must have no database."`
}

// Run restores a backup. It never writes to a bucket, so that a rehearsal cannot change that of a running node.
func (c *restoreCmd) Run(ctx context.Context, s streams) error {
	if err := c.check(); err != nil {
		return err
	}
	previous, err := previousDirs(c.DataDir)
	if err != nil {
		return err
	}
	paths, err := c.laterPaths(previous)
	if err != nil {
		return err
	}
	later := newSalvage()
	defer later.close()
	var read []string
	for _, path := range paths {
		// What is being replaced may well be damaged.
		if err := later.add(ctx, path); err != nil {
			warn(s, "cannot read all bans and erasures in %s: %v", path, err)
		} else {
			read = append(read, path)
		}
	}
	plain, remove, err := c.decrypt(ctx)
	if err != nil {
		return err
	}
	defer remove()
	var files filecopy.Result
	var access map[string]string
	err = sqlite.Restore(ctx, plain, c.DataDir, func(backup *sqlite.Reader) (err error) {
		if access, err = restoreAccess(c.DataDir); err != nil {
			return err
		}
		// With a bucket, import-files is given this directory next, even if the backup has no files.
		if err := os.MkdirAll(server.FilesDir(c.DataDir), 0o700); err != nil {
			return err
		}
		dir, err := blob.OpenDir(server.FilesDir(c.DataDir))
		if err != nil {
			return err
		}
		if files, err = c.copyFiles(ctx, s, backup, linkingDir{dir, c.DataDir, paths}, later.files); err != nil {
			return err
		}
		return later.save(ctx, c.DataDir)
	})
	if sqlite.IsFull(err) {
		return fmt.Errorf("%w: free some space, or move the previous data directory to another disk and name it with --from; then run the command again", err)
	} else if err != nil {
		return err
	}
	markReplaced(s, previous)
	if err := giveToOwner(c.DataDir); err != nil {
		return err
	}
	fmt.Fprintf(s.out, "Restored %s to %s.\n", c.File, c.DataDir)
	reportFiles(s, files, c.DataDir, true)
	reportAccess(s, access)
	for _, path := range read {
		fmt.Fprintf(s.out, "The node will repeat the later bans and erasures in %s.\n", path)
	}
	if n := len(later.unconfirmed()); n > 0 {
		fmt.Fprintf(s.out, "%d more may be those of another database. If the backup lacks them, their accounts are locked out until you run catbirdctl decisions.\n", n)
	}
	if _, err := os.Stat(decisions.FileOf(c.DataDir, "")); err != nil && len(read) == 0 {
		warn(s, "bans, erasures and changes of the allowed accounts after the backup are undone, unless the node keeps its files in S3_BUCKET: run catbird-server reapply with the previous data directory, a later backup or a copy of the record")
	}
	return failIfAny(files.Damaged.Count+files.Unreadable.Count, c.DataDir)
}

// laterPaths returns the values of --from, and the previous directories. It refuses to rely on these alone if they
// are all from before the last restore.
func (c *restoreCmd) laterPaths(previous []string) ([]string, error) {
	for _, path := range c.From {
		if _, err := os.Stat(path); err != nil {
			return nil, &usageError{fmt.Errorf("--from: %w", err)}
		}
	}
	if len(c.From) == 0 && len(previous) > 0 && !slices.ContainsFunc(previous, isFresh) {
		return nil, &usageError{fmt.Errorf("%[1]s is left from an earlier restore, and lacks the bans and erasures since then: "+
			"name the directory that the node used last with --from, or %[1]s if there is no later one", previous[len(previous)-1])}
	}
	paths := slices.Clone(c.From)
	for _, path := range previous {
		if !containsFile(paths, path) {
			paths = append(paths, path)
		}
	}
	return paths, nil
}
