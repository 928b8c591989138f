package main

import (
	"archive/tar"
	"compress/gzip"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// entry is a file of an archive.
type entry struct {
	name string // in the archive, with slashes
	file string // source file, unless data is set
	data []byte
	mode int64
	link string // if set, the entry is a symbolic link to this name
}

// writeArchive writes entries to a gzipped tar file, in this order. All entries get the
// modification time at, so that the same entries always result in the same archive.
func writeArchive(target string, entries []entry, at time.Time) (err error) {
	f, err := os.Create(target)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	z, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		return err
	}
	t := tar.NewWriter(z)
	for _, e := range entries {
		if err := e.write(t, at); err != nil {
			return fmt.Errorf("%s: %w", e.name, err)
		}
	}
	return errors.Join(t.Close(), z.Close())
}

func (e entry) write(t *tar.Writer, at time.Time) error {
	if e.link != "" {
		return t.WriteHeader(&tar.Header{Typeflag: tar.TypeSymlink, Name: e.name, Linkname: e.link, Mode: e.mode, ModTime: at, Format: tar.FormatUSTAR})
	}
	data, err := e.data, error(nil)
	if data == nil {
		data, err = os.ReadFile(e.file)
	}
	if err != nil {
		return err
	}
	err = t.WriteHeader(&tar.Header{
		Typeflag: tar.TypeReg, Name: e.name, Size: int64(len(data)), Mode: e.mode, ModTime: at, Format: tar.FormatUSTAR,
	})
	if err != nil {
		return err
	}
	_, err = t.Write(data)
	return err
}

// writeSums writes the SHA-256 checksums of files in the format of sha256sum, without their directories.
func writeSums(target string, files []string) error {
	var lines []string
	for _, name := range files {
		sum, err := sha256File(name)
		if err != nil {
			return err
		}
		lines = append(lines, fmt.Sprintf("%x  %s\n", sum, filepath.Base(name)))
	}
	slices.SortFunc(lines, func(a, b string) int { return strings.Compare(a[2*sha256.Size:], b[2*sha256.Size:]) })
	return os.WriteFile(target, []byte(strings.Join(lines, "")), 0o644)
}

func sha256File(name string) ([]byte, error) {
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return nil, err
	}
	return h.Sum(nil), nil
}
