package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"catbird/persistence/blob"
	"catbird/persistence/filecopy"
	"catbird/persistence/sqlite"
	"catbird/server"
	"catbird/server/decisions"
)

// salvage collects the decisions and the files of data directories, backups and records.
type salvage struct {
	decisions decisions.Set
	files     []filecopy.Source
	open      []*sqlite.Reader
}

// add adds what path has. After an error, it has added what it could read. Of a data directory, it takes only the
// decisions of the embedded database.
func (s *salvage) add(ctx context.Context, path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		if isDatabase(path) {
			return s.addDatabase(ctx, path)
		}
		return s.decisions.ReadFile(path)
	}
	s.files = append(s.files, blob.ReadDir(server.FilesDir(path)))
	noRecord := s.decisions.ReadFile(decisions.FileOf(path, ""))
	if errors.Is(noRecord, fs.ErrNotExist) { // path may be a directory of records
		noRecord = s.decisions.ReadFile(filepath.Join(path, filepath.Base(decisions.FileOf(path, ""))))
	}
	noDatabase := s.addDatabase(ctx, filepath.Join(path, server.EmbeddedFile))
	switch {
	case errors.Is(noRecord, fs.ErrNotExist):
		return noDatabase
	case errors.Is(noDatabase, fs.ErrNotExist):
		return noRecord
	default:
		return errors.Join(noRecord, noDatabase)
	}
}

// addFiles adds the files of a backup.
func (s *salvage) addFiles(ctx context.Context, path string) (*sqlite.Reader, error) {
	db, err := sqlite.OpenReader(ctx, path)
	if err == nil {
		s.open, s.files = append(s.open, db), append(s.files, db)
	}
	return db, err
}

func (s *salvage) addDatabase(ctx context.Context, path string) error {
	db, err := s.addFiles(ctx, path)
	if err != nil {
		return err
	}
	all, err := db.Decisions(ctx)
	for _, d := range all {
		s.decisions.Add(d)
	}
	return err
}

func (s *salvage) close() {
	for _, db := range s.open {
		_ = db.Close() // it was only read
	}
}

func isDatabase(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer func() { _ = f.Close() }() // it was only read
	magic := []byte("SQLite format 3\x00")
	start, err := io.ReadAll(io.LimitReader(f, int64(len(magic))))
	return err == nil && bytes.Equal(start, magic)
}
