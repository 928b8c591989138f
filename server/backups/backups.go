// Package backups manages the nightly backups of an embedded database: their names, which of them are kept, the room
// for the next one, and their encrypted copies in a bucket. Package sqlite writes the backups themselves.
//
// Backups can share their files in [FilesName], which has a list for each backup. A list and its files are written
// before their backup, and deleted after it, so every backup that exists is whole.
//
// The package deletes only nightly backups and their files, so the operator's own can share the directory and the
// bucket.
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

// Reserve returns the bytes that backups leave free on a disk of this size.
func Reserve(size int64) int64 { return LowSpace(size) * 3 / 2 }

// Room is what a disk must hold.
type Room struct {
	disk.Space
	// All are the existing backups, oldest first. The size of Next is what it will add to the disk.
	All  []Backup
	Next Backup
	Days int
	// Release returns the bytes that deleting a backup frees, after the backups of its earlier calls.
	Release func(Backup) int64
}

// Displaced returns the backups that must go before and after the next one is written, so that the disk stays well
// above [LowSpace]: those that expire, then those with a later one of the same day, and then the oldest. The latest
// backup never goes before. Displaced returns an error if deleting the others would not be enough.
func (r Room) Displaced() (before, after []Backup, err error) {
	planned := append(slices.Clone(r.All), r.Next)
	expired := len(Expired(planned, r.Days))
	var spare, lastOfDay []Backup
	for i, b := range r.All {
		if i < expired || b.Time.Format(time.DateOnly) == planned[i+1].Time.Format(time.DateOnly) {
			spare = append(spare, b)
		} else if i < len(r.All)-1 {
			lastOfDay = append(lastOfDay, b)
		}
	}
	reserve, left := Reserve(r.Size), r.Free-r.Next.Size
	for _, b := range append(spare, lastOfDay...) {
		switch {
		case left >= reserve:
		case b != r.All[len(r.All)-1]:
			before, left = append(before, b), left+r.Release(b)
		case left >= reserve/2: // half of the reserve is lent until the next backup is complete
			after, left = append(after, b), left+r.Release(b)
		}
	}
	if left < reserve {
		return nil, nil, fmt.Errorf("the disk has %s free, but the backup needs %s and must leave %s: free some space, or set BACKUP_DIR to another disk",
			FormatSize(r.Free), FormatSize(r.Next.Size), FormatSize(reserve))
	}
	return before, after, nil
}

// FormatSize returns a number of bytes in a form such as "1.5 GiB".
func FormatSize(bytes int64) string { return humanize.IBytes(uint64(max(bytes, 0))) }
