package sqlite

import (
	"context"
	"fmt"
	"path/filepath"

	"golang.org/x/sys/unix"

	"catbird/persistence"
)

// Locate returns this opening of the database, and the path and the inode of its file. The inode distinguishes a copy
// that has the same path in another container.
func (s *Store) Locate(context.Context) (persistence.Location, error) {
	var info unix.Stat_t
	path, err := filepath.EvalSymlinks(s.path)
	if err == nil {
		err = unix.Stat(path, &info)
	}
	if err != nil {
		return persistence.Location{}, fmt.Errorf("sqlite: locate %s: %w", s.path, err)
	}
	return persistence.Location{Instance: s.instance, Address: fmt.Sprint(path, " ", info.Ino)}, nil
}
