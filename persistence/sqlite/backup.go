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
)

// partialPrefix starts the name of a directory in which a copy is written until it is complete.
const partialPrefix = ".catbird-partial-"

// auxiliaryFiles are the files that SQLite reads as part of the database.
var auxiliaryFiles = []string{fileName + "-wal", fileName + "-shm", fileName + "-journal"}

// Backup writes one snapshot of the database in dir to a new file. A node may use the database
// meanwhile, and its writes do not wait. The file appears only when it is complete, checked and
// synced to disk. If it exists, Backup returns an error that matches [fs.ErrExist].
func Backup(ctx context.Context, dir, file string) error {
	if name := filepath.Base(file); name == lockName || slices.Contains(auxiliaryFiles, name) {
		return fmt.Errorf("the name %s is reserved for the database: choose another name", name)
	}
	if err := requireAbsent(file); err != nil {
		return fmt.Errorf("%w: choose another name", err)
	}
	return copyDatabase(ctx, filepath.Join(dir, fileName), file)
}

// Restore creates the database in dir from a file that [Backup] wrote. It creates dir if
// necessary. It returns [ErrInUse] if another process uses dir, and an error that matches
// [fs.ErrExist] if dir has a database or a part of one.
func Restore(ctx context.Context, file, dir string) (err error) {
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
	return copyDatabase(ctx, file, filepath.Join(dir, fileName))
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

// copyDatabase writes a snapshot of the database from into a locked directory next to the new file
// to, checks it, and then gives it that name.
func copyDatabase(ctx context.Context, from, to string) (err error) {
	db, _, err := openReadOnly(ctx, from)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	removeAbandoned(filepath.Dir(to))
	dir, err := os.MkdirTemp(filepath.Dir(to), partialPrefix)
	if err != nil {
		return fmt.Errorf("cannot write to %s: %w", filepath.Dir(to), err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	partial := filepath.Join(dir, "partial")
	if err := writeSnapshot(ctx, db, partial); err != nil {
		return err
	}
	if err := checkFile(ctx, partial); err != nil {
		return fmt.Errorf("check the copy of %s: %w", from, err)
	}
	return publishFile(partial, to)
}

// removeAbandoned deletes the partial copies that killed processes left in dir. It ignores errors,
// because such a copy may belong to another user.
func removeAbandoned(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if !entry.IsDir() || !strings.HasPrefix(entry.Name(), partialPrefix) {
			continue
		}
		path := filepath.Join(dir, entry.Name())
		if lock, err := lockDir(path); err == nil {
			_ = os.RemoveAll(path)
			_ = lock.Close()
		}
	}
}

// checkFile runs SQLite's check of all pages and indexes.
func checkFile(ctx context.Context, path string) (err error) {
	db, _, err := openReadOnly(ctx, path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	var result string
	if err := db.QueryRowContext(ctx, `PRAGMA integrity_check(1)`).Scan(&result); err != nil {
		return err
	}
	if result != "ok" {
		return fmt.Errorf("the database is damaged: %s", result)
	}
	return nil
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
