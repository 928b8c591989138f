// Package disk measures and reserves space on a file system.
package disk

import (
	"crypto/rand"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"syscall"
)

// unlimited stands for a value that the file system does not report. Sums with it do not overflow.
const unlimited = math.MaxInt64 / 4

// Space describes a file system.
type Space struct {
	Size, Free int64 // in bytes; Free is what an unprivileged process can use
	FreeFiles  int64 // the number of free inodes
}

// Measure returns the space of the file system that has path, or its nearest ancestor that exists. A file system
// that reports no limits counts as unlimited.
func Measure(path string) Space {
	var st syscall.Statfs_t
	err := syscall.Statfs(path, &st)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		return Measure(parent)
	}
	s := Space{Size: unlimited, Free: unlimited, FreeFiles: unlimited}
	if unit := blockSize(&st); err == nil && st.Blocks > 0 && unit > 0 {
		s.Size, s.Free = int64(min(st.Blocks, unlimited/unit)*unit), int64(min(st.Bavail, unlimited/unit)*unit)
	}
	if err == nil && st.Files > 0 {
		s.FreeFiles = int64(min(st.Ffree, unlimited))
	}
	return s
}

// Same reports whether two paths, or their nearest ancestors that exist, are on one file system.
func Same(a, b string) bool { return device(a) == device(b) }

func device(path string) uint64 {
	var st syscall.Stat_t
	if parent := filepath.Dir(path); syscall.Stat(path, &st) != nil && parent != path {
		return device(parent)
	}
	return uint64(st.Dev) //nolint:unconvert // Its type differs between systems.
}

// Occupied returns the bytes of a file that take up space, or 0 if there is no such file.
func Occupied(path string) int64 {
	var st syscall.Stat_t
	if syscall.Stat(path, &st) != nil {
		return 0
	}
	return min(st.Size, st.Blocks*512)
}

// Occupy creates or extends a file, so that it takes up at least size bytes. Its content has no meaning.
func Occupy(path string, size int64) (err error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := allocate(f, size); !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	end, err := f.Seek(0, io.SeekEnd)
	if err == nil {
		_, err = io.CopyN(f, rand.Reader, max(size-end, 0)) // zeros could be compressed
	}
	return err
}

// IsFull reports whether err means that a file system has no space left.
func IsFull(err error) bool { return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) }
