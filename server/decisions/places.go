package decisions

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"catbird/persistence/blob"
	"catbird/server/files"
)

const (
	// DirName is the directory of the records in DATA_DIR. It has a file for each database that a node has used.
	DirName   = "moderation"
	extension = ".jsonl"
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

	// refuses reports whether the place is known not to be own. It may be nil, and must not block.
	refuses func() bool
	// durable reports whether the place keeps the record through a restart. It is nil if the place always does.
	durable func(ctx context.Context) (bool, error)
	// beside adds to the record of brought decisions. It may be nil.
	beside   func(ctx context.Context, more Set) error
	others   *section // nil unless the place has the records of other databases
	inBucket bool
	// of returns the place for a tenure. It is nil if the place is the same for all.
	of func(tenure string) Place
}

// during returns the place that has the records for a tenure; see [Config].
func (p Place) during(tenure string) Place {
	if p.of == nil {
		return p
	}
	return p.of(tenure)
}

// byTenure returns places that follow the tenure of the node's database.
func byTenure(name string, of func(tenure string) []Place) []Place {
	places := of("")
	for i := range places {
		places[i].Name, places[i].of = name, func(tenure string) Place { return of(tenure)[i] }
	}
	return places
}

// ofOthers returns the place for the records on a shelf that do not have one of the names.
func ofOthers(name string, s shelf, names func(context.Context) ([]string, error)) Place {
	others := &section{shelf: s, names: names}
	return Place{
		Name: name, Remedy: "another database has recorded them; list them, and repeat or discard them, with catbirdctl decisions",
		Read: others.readInto, Own: func() bool { return false }, others: others,
	}
}

func only(name string) func(context.Context) ([]string, error) {
	return func(context.Context) ([]string, error) { return []string{name}, nil }
}

// FileOf returns the path of the record for a tenure, which is "" for the embedded database.
func FileOf(dataDir, tenure string) string {
	return filepath.Join(dataDir, DirName, nameOf(tenure)+extension)
}

func nameOf(tenure string) string {
	if tenure == "" {
		return "embedded"
	}
	return fmt.Sprintf("postgresql-%.6x", sha256.Sum256([]byte(tenure)))
}

// InFile returns the place at a path of [FileOf].
func InFile(path string) Place {
	return Place{
		Name:   path,
		Read:   func(_ context.Context, into Set) error { return ignoreAbsent(into.ReadFile(path)) },
		Write:  func(_ context.Context, record []byte) error { return replaceFile(path, record) },
		Own:    func() bool { return true },
		beside: func(ctx context.Context, more Set) error { return AddUnconfirmed(ctx, path, more) },
	}
}

// Beside returns the records of other databases in the directory of path.
func Beside(path string) Place {
	dir, name := filepath.Dir(path), filepath.Base(path)
	return ofOthers(dir, dirShelf{dir, name}, only(name))
}

// InDir returns two places in a data directory: the record for the database's tenure, and all others.
func InDir(dataDir string) []Place {
	return byTenure(filepath.Join(dataDir, DirName), func(tenure string) []Place {
		path := FileOf(dataDir, tenure)
		return []Place{InFile(path), Beside(path)}
	})
}

// InBucket returns two places in a bucket: the records of the terms in the database's lineage, and all others.
func InBucket(bucket *files.Guard) []Place {
	const name = bucketPrefix + " in S3_BUCKET"
	s := bucketShelf{bucket}
	terms := func(ctx context.Context) ([]string, error) {
		lineage, err := bucket.Lineage(ctx)
		return lineage.Terms, err
	}
	others := ofOthers(name, s, terms)
	others.inBucket = true
	return []Place{others, {
		Name:   name,
		Remedy: "if this database replaces the bucket's owner after a restore, run catbirdctl files take",
		Read:   section{shelf: s, names: terms, named: true}.readInto,
		Write: func(ctx context.Context, record []byte) error {
			lineage, err := bucket.Lineage(ctx)
			if err != nil || lineage.Current == "" {
				return cmp.Or(err, files.ErrNotOwned)
			}
			return s.write(ctx, lineage.Current, record)
		},
		Own: func() bool {
			state := bucket.Status().State
			return state == files.Owned || state == files.Resuming || state == files.Contested
		},
		beside:   addTo(s, broughtName),
		inBucket: true,
		refuses: func() bool {
			state := bucket.Status().State
			return state == files.Foreign || state == files.Unusable
		},
	}}
}

// InRedis returns two places in Redis: the record for the database's tenure, and all others.
func InRedis(value Value) []Place {
	return byTenure("Redis", func(tenure string) []Place {
		s, name := valueShelf{value}, nameOf(tenure)
		return []Place{ofOthers("", s, only(name)), {
			Read:    section{shelf: s, names: only(name), named: true}.readInto,
			Write:   func(ctx context.Context, record []byte) error { return s.write(ctx, name, record) },
			Own:     func() bool { return true },
			durable: value.Durable,
			beside:  addTo(s, broughtName),
		}}
	})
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

// ReadDir adds the decisions of all records in a directory, if it exists.
func (s Set) ReadDir(ctx context.Context, dir string) error {
	return section{shelf: dirShelf{dir: dir}, names: only("")}.readInto(ctx, s)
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
