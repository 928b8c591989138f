package decisions

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"catbird/persistence/blob"
	"catbird/server/files"
)

// bucketPrefix starts the keys of the records in a bucket. It has one for each term of an owner, and for
// each restart after which a decision could not wait for the ownership.
const bucketPrefix = "moderation/"

// shelf has the records of several databases, by name.
type shelf interface {
	// read returns all records. After an error, it returns what it could read.
	read(ctx context.Context) (map[string]Set, error)
	write(ctx context.Context, name string, record []byte) error
}

// dirShelf is a directory, apart from one file.
type dirShelf struct{ dir, except string }

func (d dirShelf) read(context.Context) (map[string]Set, error) {
	records := map[string]Set{}
	entries, err := os.ReadDir(d.dir)
	err = ignoreAbsent(err)
	for _, entry := range entries {
		if name := entry.Name(); name != d.except && strings.HasSuffix(name, extension) {
			records[name] = Set{}
			err = errors.Join(err, ignoreAbsent(records[name].ReadFile(filepath.Join(d.dir, name))))
		}
	}
	return records, err
}

func (d dirShelf) write(_ context.Context, name string, record []byte) error {
	return replaceFile(filepath.Join(d.dir, name), record)
}

type bucketShelf struct{ bucket *files.Guard }

// read leaves out what a clone has recorded beside the running owner, so that it locks nobody out.
func (b bucketShelf) read(ctx context.Context) (map[string]Set, error) {
	records, err := b.readAll(ctx)
	if len(records) == 0 {
		return nil, err
	}
	lineage, failure := b.bucket.Lineage(ctx)
	maps.DeleteFunc(records, func(name string, _ Set) bool { return failure != nil || lineage.Refutes(name) })
	return records, errors.Join(err, failure)
}

func (b bucketShelf) readAll(ctx context.Context) (records map[string]Set, err error) {
	records = map[string]Set{}
	for entry, failure := range b.bucket.List(ctx, bucketPrefix) {
		if failure != nil {
			return records, errors.Join(err, failure)
		}
		record := Set{}
		records[strings.TrimPrefix(entry.Key, bucketPrefix)] = record
		body, failure := b.bucket.Open(ctx, entry.Key)
		if failure == nil {
			failure = errors.Join(record.Decode(body), body.Close())
		}
		if ignoreAbsent(failure) != nil {
			err = errors.Join(err, fmt.Errorf("%s: %w", entry.Key, failure))
		}
	}
	return records, err
}

func (b bucketShelf) write(ctx context.Context, name string, record []byte) error {
	return blob.Write(ctx, b.bucket, bucketPrefix+name, record)
}

// Value is one value in Redis.
type Value interface {
	// Get returns nil if there is no value.
	Get(ctx context.Context) ([]byte, error)
	Set(ctx context.Context, value []byte) error
	// Durable reports whether the value outlasts a restart of Redis.
	Durable(ctx context.Context) (bool, error)
}

// valueShelf keeps all records in one JSON object, because the ACL of a node allows no command that lists keys.
type valueShelf struct{ value Value }

func (v valueShelf) texts(ctx context.Context) (map[string]string, error) {
	texts := map[string]string{}
	data, err := v.value.Get(ctx)
	if err == nil && len(data) > 0 {
		var stored map[string]string
		err = json.Unmarshal(data, &stored)
		maps.Copy(texts, stored)
	}
	return texts, err
}

func (v valueShelf) read(ctx context.Context) (map[string]Set, error) {
	records := map[string]Set{}
	texts, err := v.texts(ctx)
	for name, text := range texts {
		records[name] = Set{}
		err = errors.Join(err, records[name].Decode(strings.NewReader(text)))
	}
	return records, err
}

func (v valueShelf) write(ctx context.Context, name string, record []byte) error {
	texts, err := v.texts(ctx)
	if err != nil {
		return err
	}
	texts[name] = string(record)
	data, err := json.Marshal(texts)
	if err != nil {
		return err
	}
	return v.value.Set(ctx, data)
}

// section is some of the records on a shelf.
type section struct {
	shelf
	// names returns the names that divide the shelf. It is called after the records have been read.
	names func(ctx context.Context) ([]string, error)
	// named selects the records with these names, instead of all others.
	named bool
}

func (s section) records(ctx context.Context) (map[string]Set, error) {
	records, err := s.read(ctx)
	if len(records) == 0 {
		return nil, err
	}
	names, failure := s.names(ctx)
	if failure != nil {
		return nil, errors.Join(err, failure)
	}
	maps.DeleteFunc(records, func(name string, _ Set) bool { return slices.Contains(names, name) != s.named })
	return records, err
}

func (s section) readInto(ctx context.Context, into Set) error {
	records, err := s.records(ctx)
	for _, record := range records {
		into.Merge(record)
	}
	return err
}

// discard removes from each record what unwanted returns for it.
func (s section) discard(ctx context.Context, unwanted func(Set) (Set, error)) error {
	records, err := s.records(ctx)
	if err != nil {
		return err
	}
	for name, record := range records {
		drop, err := unwanted(record)
		if err != nil {
			return err
		}
		if len(drop) == 0 {
			continue
		}
		text, err := record.Without(drop).Encode()
		if err == nil {
			err = s.write(ctx, name, text)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
