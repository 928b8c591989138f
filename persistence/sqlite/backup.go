package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"catbird/persistence"
)

// auxiliaryFiles are the files that SQLite reads as part of the database.
var auxiliaryFiles = []string{fileName + "-wal", fileName + "-shm", fileName + "-journal"}

// AddFiles gives a backup the files that listed has. live is the database as it is now.
type AddFiles func(listed, live persistence.LiveUploads, to *Draft) error

// Backup writes one snapshot of the database in dir, and [SecretsDir], to a new file. A node may use the database
// meanwhile, and its writes do not wait. The file appears only when it is complete, checked and
// synced to disk. If it exists, Backup returns an error that matches [fs.ErrExist].
//
// Backup calls add before the snapshot, which would otherwise be old by the end, and again for the
// files that are new in it. The draft starts with the files of an interrupted backup.
func Backup(ctx context.Context, dir, file string, add ...AddFiles) (err error) {
	if name := filepath.Base(file); name == lockName || slices.Contains(auxiliaryFiles, name) {
		return fmt.Errorf("the name %s is reserved for the database: choose another name", name)
	}
	if err := requireAbsent(file); err != nil {
		return fmt.Errorf("%w: choose another name", err)
	}
	live, err := OpenReader(ctx, filepath.Join(dir, fileName))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, live.Close()) }()
	d, err := newDraft(ctx, filepath.Dir(file), len(add) > 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.discard(ctx, err)) }()
	for _, f := range add {
		if err := f(live, live, d); err != nil {
			return err
		}
	}
	if err := d.copyTables(ctx, live.path); err != nil {
		return err
	}
	for _, f := range add {
		if err := f(d, live, d); err != nil {
			return err
		}
	}
	if err := d.settleFiles(len(add) > 0); err != nil {
		return err
	}
	if err := d.addSecrets(dir); err != nil {
		return fmt.Errorf("copy the secrets: %w", err)
	}
	if err := d.runEach(ctx, resetRecordLocationSQL); err != nil {
		return err
	}
	if err := d.check(ctx); err != nil {
		return fmt.Errorf("check the copy of %s: %w", live.path, err)
	}
	return publishFile(d.path, file)
}

// Restore creates the database in dir from a file that [Backup] wrote. It creates dir if
// necessary. It returns [ErrInUse] if another process uses dir, and an error that matches
// [fs.ErrExist] if dir has a database or a part of one.
//
// Restore calls complete when it has checked the copy. The database appears only afterward, so an
// interrupted restore can be repeated. Until then, [Open] refuses dir.
func Restore(ctx context.Context, file, dir string, complete ...func(backup *Reader) error) (err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	// SQLite would apply the write-ahead log of another database to the restored one.
	for _, name := range append([]string{fileName}, auxiliaryFiles...) {
		if err := requireAbsent(filepath.Join(dir, name)); err != nil {
			return fmt.Errorf("%w: move the data directory away, or restore into another one", err)
		}
	}
	unfinished := filepath.Join(dir, partialPrefix+"restore")
	if err := os.WriteFile(unfinished, nil, 0o600); err != nil {
		return err
	}
	if err := syncPath(dir); err != nil {
		return err
	}
	backup, err := OpenReader(ctx, file)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, backup.Close()) }()
	d, err := newDraft(ctx, dir, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.discard(ctx, err)) }()
	if err := d.copyTables(ctx, backup.path); err != nil {
		return err
	}
	if err := d.extractSecrets(dir); err != nil {
		return fmt.Errorf("restore the secrets: %w", err)
	}
	if err := d.check(ctx); err != nil {
		return fmt.Errorf("check the copy of %s: %w", file, err)
	}
	for _, f := range complete {
		if err := f(backup); err != nil {
			return err
		}
	}
	if err := publishFile(d.path, filepath.Join(dir, fileName)); err != nil {
		return err
	}
	return os.Remove(unfinished)
}

// refuseUnfinishedRestore returns an error if dir has no database because a restore has failed or was killed.
func refuseUnfinishedRestore(dir string) error {
	if _, err := os.Lstat(filepath.Join(dir, fileName)); err == nil {
		return nil
	}
	entries, err := os.ReadDir(dir)
	if slices.ContainsFunc(entries, func(e os.DirEntry) bool { return strings.HasPrefix(e.Name(), partialPrefix) }) {
		return fmt.Errorf("a restore into %s has not finished: run catbird-server restore again, or delete %s* there to start with an empty database", dir, partialPrefix)
	}
	return err
}

func requireAbsent(path string) error {
	_, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil {
		return fmt.Errorf("%s: %w", path, fs.ErrExist)
	}
	return err
}

// publishFile durably gives a complete file its final name, unless that name exists.
func publishFile(partial, final string) error {
	if err := syncPath(partial); err != nil {
		return err
	}
	// Unlike a rename, a link never replaces a file. Some file systems have no links.
	if os.Link(partial, final) != nil {
		if err := requireAbsent(final); err != nil {
			return err
		}
		if err := os.Rename(partial, final); err != nil {
			return err
		}
	}
	return syncPath(filepath.Dir(final))
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
