package main

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"catbird/persistence/blob"
	"catbird/server"
)

// replacedName is an empty file in a previous data directory whose successor a restore has created.
const replacedName = "catbird.replaced"

// previousDirs returns the directories DATA_DIR.old*, and the data directories that mv has put inside them.
func previousDirs(dataDir string) (paths []string, err error) {
	dir, err := filepath.Abs(dataDir)
	if err != nil {
		return nil, err
	}
	parent, name := filepath.Split(dir)
	entries, err := os.ReadDir(parent)
	if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	candidates := []string{dir + ".old"} // the parent may not be readable
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), name+".old") {
			candidates = append(candidates, filepath.Join(parent, entry.Name()))
		}
	}
	for _, old := range candidates {
		for _, path := range []string{old, filepath.Join(old, name)} {
			if info, err := os.Stat(path); err == nil && info.IsDir() && !containsFile(paths, path) {
				paths = append(paths, path)
			}
		}
	}
	return paths, nil
}

// isFresh reports whether no restore has replaced a previous data directory yet.
func isFresh(dir string) bool {
	_, err := os.Lstat(filepath.Join(dir, replacedName))
	return err != nil
}

func markReplaced(s streams, dirs []string) {
	for _, dir := range dirs {
		f, err := os.OpenFile(filepath.Join(dir, replacedName), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err == nil {
			err = f.Close()
		}
		if err != nil && !errors.Is(err, fs.ErrExist) {
			warn(s, "move %s away before another restore, which would take it for the latest directory: %v", dir, err)
		}
	}
}

// linkingDir is the files of dataDir. It shares a file with another data directory instead of storing it again.
type linkingDir struct {
	*blob.Dir
	dataDir string
	others  []string
}

func (d linkingDir) Put(ctx context.Context, o blob.Object, body io.Reader) error {
	owner := ownerOf(d.dataDir)
	for _, other := range d.others {
		// giveToOwner must not take a shared file from another user.
		if (owner == 0 || owner == ownerOf(other)) && d.Link(ctx, o, server.FilesDir(other)) == nil {
			return nil
		}
	}
	return d.Dir.Put(ctx, o, body)
}

// ownerOf returns the user id of a file's owner, or -1.
func ownerOf(path string) int64 {
	var info syscall.Stat_t
	if syscall.Stat(path, &info) != nil {
		return -1
	}
	return int64(info.Uid)
}
