package decisions

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"catbird/persistence/blob"
)

const (
	// DirName is the directory of the records in DATA_DIR. It has a file for each database that a node has used.
	DirName   = "moderation"
	extension = ".jsonl"
	// bucketKey is the key of the record in a bucket.
	bucketKey = "moderation/record"
)

// Place holds a record.
type Place struct {
	// Name identifies the place for the operator, and Remedy says how to apply its decisions while it is not own.
	Name, Remedy string
	// Read adds the decisions to a set. An absent record is empty.
	Read func(ctx context.Context, into Set) error
	// Write replaces the record. It is nil if the place is never own.
	Write func(ctx context.Context, record []byte) error
	// Own reports whether the place belongs to the node's database now. It must not block.
	Own func() bool
}

// FileOf returns the path of the record for the database at an address, which is "" for the embedded one.
func FileOf(dataDir, address string) string {
	name := "embedded"
	if address != "" {
		name = fmt.Sprintf("postgresql-%.6x", sha256.Sum256([]byte(address)))
	}
	return filepath.Join(dataDir, DirName, name+extension)
}

// InFile returns the place at a path of [FileOf].
func InFile(path string) Place {
	return Place{
		Name:  path,
		Read:  func(_ context.Context, into Set) error { return ignoreAbsent(into.ReadFile(path)) },
		Write: func(_ context.Context, record []byte) error { return replaceFile(path, record) },
		Own:   func() bool { return true },
	}
}

// Beside returns the records of other databases in the directory of path.
func Beside(path string) Place {
	dir := filepath.Dir(path)
	return Place{
		Name:   dir,
		Remedy: "after a restore, run catbird-server reapply with this directory; otherwise delete the other database's file in it",
		Read:   func(_ context.Context, into Set) error { return ignoreAbsent(into.ReadDir(dir, filepath.Base(path))) },
		Own:    func() bool { return false },
	}
}

// InBucket returns the place in a bucket.
func InBucket(bucket blob.Store, own func() bool) Place {
	return Place{
		Name:   bucketKey + " in S3_BUCKET",
		Remedy: "after a restore, run catbirdctl files take",
		Read: func(ctx context.Context, into Set) error {
			body, err := bucket.Open(ctx, bucketKey)
			if err != nil {
				return ignoreAbsent(err)
			}
			defer body.Close()
			return into.Decode(body)
		},
		Write: func(ctx context.Context, record []byte) error {
			return bucket.Put(ctx, blob.Object{Key: bucketKey, Size: int64(len(record)), SHA256: sha256.Sum256(record)}, bytes.NewReader(record))
		},
		Own: own,
	}
}

// ReadFile adds the decisions of a record.
func (s Set) ReadFile(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	if err := errors.Join(s.Decode(f), f.Close()); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// ReadDir adds the decisions of all records in a directory, apart from the one named except.
func (s Set) ReadDir(dir, except string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		if name := entry.Name(); name != except && strings.HasSuffix(name, extension) {
			err = errors.Join(err, ignoreAbsent(s.ReadFile(filepath.Join(dir, name))))
		}
	}
	return err
}

// replaceFile replaces a file atomically and durably.
func replaceFile(path string, content []byte) error {
	dir := filepath.Dir(path)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, "partial-")
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return errors.Join(syncDir(dir), syncDir(filepath.Dir(dir)))
}

func syncDir(path string) error {
	dir, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(dir.Sync(), dir.Close())
}

func ignoreAbsent(err error) error {
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, blob.ErrNotFound) {
		return nil
	}
	return err
}
