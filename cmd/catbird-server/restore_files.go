package main

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"

	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/server/backups"
	"catbird/server/config"
)

// copyFiles restores the files of a backup. If shared files are not found, it fails, so that the restore can be
// repeated with them.
func (c *restoreCmd) copyFiles(ctx context.Context, s streams, backup *sqlite.Reader, to filecopy.Target, later []filecopy.Source) (result filecopy.Result, err error) {
	shared, err := backup.FilesShared()
	if err != nil {
		return result, err
	}
	sources := append([]filecopy.Source{backup, backups.FilesBeside(c.File)}, later...)
	if shared && c.Key != "" {
		keys, err := c.readKey()
		if err != nil {
			return result, err
		}
		sources = append(sources, backups.DownloadedFiles(c.File, keys))
		if bucket, err := openBackupBucket(); err != nil {
			warn(s, "files are not taken from the bucket: %v", err)
		} else if bucket != nil {
			defer bucket.Close()
			sources = append(sources, bucket.Files(keys))
		}
	}
	result, err = filecopy.Copy(ctx, filecopy.Job{Listed: backup, To: to, From: sources, Progress: fileProgress(s)})
	if err != nil || !shared || c.AllowMissing || result.Missing.Count+result.Unreadable.Count == 0 {
		return result, err
	}
	reportFiles(s, result, c.DataDir, false)
	advice := "put that folder beside it"
	if backups.HasFilesBeside(c.File) {
		advice = "the folder beside it lacks some, so add them from a copy that is as old as the backup"
	}
	if c.Key != "" {
		advice += ", or provide the server's settings, so that they are read from the bucket"
	}
	return result, fmt.Errorf("%s keeps its files in %s: %s, and run this again; if the files are lost, add --allow-missing-files", c.File, backups.FilesName, advice)
}

// openBackupBucket returns the BACKUP_S3_BUCKET of the environment or the installed settings, or nil.
func openBackupBucket() (*backups.Bucket, error) {
	installed, unread := config.InstalledSettings()
	vars := map[string]string{}
	for _, name := range config.Vars() {
		if strings.HasPrefix(name, "BACKUP_") || strings.HasPrefix(name, "SERVICE_") {
			vars[name] = cmp.Or(os.Getenv(name), installed[name])
		}
	}
	cfg, err := config.FromVars(vars)
	if err != nil || cfg.Backups.S3Bucket == "" {
		return nil, cmp.Or(err, unread)
	}
	did, err := config.ServiceDIDOf(cfg.Auth.ServiceDID, cfg.Site.Domain)
	if err := cmp.Or(err, cfg.Backups.Check(cfg.Attachments)); err != nil {
		return nil, err
	}
	return backups.OpenBucket(&cfg.Backups, did)
}
