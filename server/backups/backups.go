// Package backups manages the nightly backups of an embedded database: their names, which of them are kept, the room
// for the next one, and their encrypted copies in a bucket. Package sqlite writes the backups themselves.
//
// It deletes only what has the name of a nightly backup, so the operator's own files can share the directory and
// the bucket.
package backups

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"catbird/internal/disk"
)

const (
	timeLayout = "20060102-150405"
	filePrefix = "nightly-"
	fileSuffix = ".db"
)

// Backup is a nightly backup, or its copy.
type Backup struct {
	Name string // the path of the file, or the key of the object
	Time time.Time
	Size int64
}

// parseTime returns the time in a name. It rejects one that a wrong clock has put in the future, which would count
// as the latest backup until then.
func parseTime(name, prefix, suffix string, now time.Time) (time.Time, bool) {
	at, err := time.Parse(timeLayout, strings.TrimSuffix(strings.TrimPrefix(name, prefix), suffix))
	return at, err == nil && name == prefix+at.Format(timeLayout)+suffix && at.Before(now.Add(time.Hour))
}

// List returns the backups in dir, oldest first. dir need not exist.
func List(dir string, now time.Time) (all []Backup, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for _, entry := range entries {
		at, ok := parseTime(entry.Name(), filePrefix, fileSuffix, now)
		if info, err := entry.Info(); ok && err == nil && info.Mode().IsRegular() {
			all = append(all, Backup{filepath.Join(dir, entry.Name()), at, info.Size()})
		}
	}
	return all, err
}

// Next returns the name and the time of a new backup in dir.
func Next(dir string, now time.Time) Backup {
	for at := now.UTC().Truncate(time.Second); ; at = at.Add(time.Second) {
		name := filepath.Join(dir, filePrefix+at.Format(timeLayout)+fileSuffix)
		if _, err := os.Lstat(name); err != nil {
			return Backup{Name: name, Time: at}
		}
	}
}

// Expired returns those of all, oldest first, that precede the latest days which have a backup. So neither a long
// outage nor many backups in one day displace the earlier ones.
func Expired(all []Backup, days int) []Backup {
	day := ""
	for i, b := range slices.Backward(all) {
		if d := b.Time.Format(time.DateOnly); d != day {
			if day, days = d, days-1; days < 0 {
				return all[:i+1]
			}
		}
	}
	return nil
}

// LowSpace returns the free bytes below which a disk of this size needs attention. It is above the reserve at which
// a node refuses uploads.
func LowSpace(size int64) int64 { return min(size/4, 2<<30) }

// Displaced returns the oldest of all that must go, so that a backup of the given size leaves the disk well above
// [LowSpace]. It never returns the latest backup, and returns an error if deleting the others would not be enough.
func Displaced(all []Backup, size int64, space disk.Space) ([]Backup, error) {
	reserve := LowSpace(space.Size) * 3 / 2
	for n, free := 0, space.Free; ; n++ {
		if free >= size+reserve {
			return all[:n], nil
		}
		if n >= len(all)-1 {
			return nil, fmt.Errorf("the disk has %s free, but the backup needs %s and must leave %s: free some space, or set BACKUP_DIR to another disk",
				FormatSize(space.Free), FormatSize(size), FormatSize(reserve))
		}
		free += all[n].Size
	}
}

// FormatSize returns a number of bytes in a form such as "1.5 GiB".
func FormatSize(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }
