package sqlite

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"catbird/internal/disk"
)

// backupOverhead is the share of its content by which a backup is larger.
const backupOverhead = 20

// SpaceForBackup estimates how many more bytes a backup of the database in dir needs in the directory to. An
// interrupted backup there has some of them already.
func SpaceForBackup(ctx context.Context, dir, to string, withFiles bool) (size int64, err error) {
	live, err := OpenReader(ctx, filepath.Join(dir, fileName))
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, live.Close()) }()
	err = live.use(func(c *conn) error {
		err := c.row(`SELECT (page_count - freelist_count) * page_size FROM pragma_page_count, pragma_freelist_count, pragma_page_size`).scan(&size)
		if err != nil || !withFiles {
			return err
		}
		hasUploads, err := hasTable(c, "catbird_uploads")
		if hasUploads {
			var files int64
			err = c.row(`SELECT coalesce(sum(size), 0) FROM catbird_uploads WHERE NOT deleted AND expires_at > @now`, namedNow()).scan(&files)
			size += files
		}
		return err
	})
	size += size / backupOverhead
	entries, _ := os.ReadDir(to) // Backup reports a fault of the directory
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), partialPrefix) && isOwnDir(entry) {
			size -= disk.Occupied(filepath.Join(to, entry.Name(), "partial"))
		}
	}
	return max(size, 0), err
}
