package backups

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"catbird/internal/disk"
	"catbird/persistence"
	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
)

// lockPatience is how long a backup waits for another one.
const lockPatience = time.Hour

// Dir is a directory of nightly backups that this process has locked.
type Dir struct {
	// Close ends the lock.
	Close func()

	path  string
	files pool
}

// OpenDir creates and locks a directory. The caller calls Close.
func OpenDir(ctx context.Context, path string) (*Dir, error) {
	if err := os.MkdirAll(path, 0o700); err != nil {
		return nil, err
	}
	files, err := blob.OpenDir(filepath.Join(path, FilesName))
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, lockPatience)
	defer cancel()
	unlock, err := disk.Lock(ctx, filepath.Join(path, ".catbird-lock"))
	return &Dir{Close: unlock, path: path, files: pool{store: files}}, err
}

// FilesBeside returns the shared files beside a backup, which may be named by a symbolic link. They need not exist.
func FilesBeside(backup string) filecopy.Source { return blob.ReadDir(folderBeside(backup)) }

// HasFilesBeside reports whether the folder [FilesName] is beside a backup.
func HasFilesBeside(backup string) bool {
	_, err := os.Stat(folderBeside(backup))
	return err == nil
}

func folderBeside(backup string) string {
	if target, err := filepath.EvalSymlinks(backup); err == nil {
		backup = target
	}
	return filepath.Join(filepath.Dir(backup), FilesName)
}

// Share records which files a backup needs, and returns where to copy them.
func (d *Dir) Share(ctx context.Context, b Backup, listed persistence.LiveUploads) (filecopy.Target, error) {
	sizes, err := filecopy.Sizes(ctx, listed)
	if err != nil {
		return nil, err
	}
	return d.files.store, d.files.writeList(ctx, b.stamp(), slices.Sorted(maps.Keys(sizes)))
}

func (d *Dir) has(stamp string) bool {
	_, err := os.Lstat(filepath.Join(d.path, filePrefix+stamp+fileSuffix))
	return !errors.Is(err, fs.ErrNotExist)
}

func (d *Dir) sweep(ctx context.Context, next map[string]int64) (map[string]*sharedFile, error) {
	needed, err := filesOfRenamed(ctx, d.path)
	if err != nil {
		return nil, err
	}
	maps.Copy(needed, next)
	return d.files.sweep(ctx, d.has, needed)
}

// Sweep deletes the shared files that no backup needs. next has those of a backup that is about to be made.
func (d *Dir) Sweep(ctx context.Context, next map[string]int64) error {
	_, err := d.sweep(ctx, next)
	return err
}

// Measure sweeps the directory, and returns the room for the next backup. shared has the sizes of the files that it
// will share, which its own size does not include.
func (d *Dir) Measure(ctx context.Context, next Backup, shared map[string]int64, days int) (Room, error) {
	files, err := d.sweep(ctx, shared)
	if err != nil {
		return Room{}, err
	}
	for key, size := range shared {
		if files[key] == nil {
			next.Size += size
		}
	}
	release := func(b Backup) int64 {
		keys, _ := d.files.readList(ctx, b.stamp()) // without a list, it frees only its own size
		for _, key := range keys {
			if f := files[key]; f != nil {
				if f.backups--; f.backups == 0 {
					b.Size += f.size
				}
			}
		}
		return b.Size
	}
	all, err := List(d.path, next.Time)
	return Room{Space: disk.Measure(d.path), All: all, Next: next, Days: days, Release: release}, err
}
