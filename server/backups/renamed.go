package backups

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"time"

	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
)

// filesOfRenamed returns the shared files of the backups in dir that the operator has renamed or copied. They have no
// list, so the backups themselves are read.
func filesOfRenamed(ctx context.Context, dir string) (map[string]int64, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	all := map[string]int64{}
	for _, entry := range entries {
		if _, nightly := parseTime(entry.Name(), filePrefix, fileSuffix, time.Now()); nightly || !entry.Type().IsRegular() {
			continue
		}
		sizes, err := sharedFilesOf(ctx, filepath.Join(dir, entry.Name()))
		if err != nil {
			return nil, fmt.Errorf("cannot read which files %s needs, so move it elsewhere: %w", entry.Name(), err)
		}
		maps.Copy(all, sizes)
	}
	return all, nil
}

// sharedFilesOf returns nothing for a file that is not a backup with shared files.
func sharedFilesOf(ctx context.Context, path string) (sizes map[string]int64, err error) {
	backup, err := sqlite.OpenReader(ctx, path)
	if err != nil {
		return nil, context.Cause(ctx)
	}
	shared, err := backup.FilesShared()
	if shared {
		sizes, err = filecopy.Sizes(ctx, backup)
	}
	return sizes, errors.Join(err, backup.Close())
}
