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
	"catbird/server/backups"
	"catbird/server/decisions"
)

// salvage collects the decisions and the files of data directories, backups and records.
type salvage struct {
	decisions decisions.Set
	// doubtful are the decisions that may be those of another database, and need a confirmation.
	doubtful decisions.Set
	files    []filecopy.Source
	open     []*sqlite.Reader
}

func newSalvage() *salvage { return &salvage{decisions: decisions.Set{}, doubtful: decisions.Set{}} }

// add adds what path has. After an error, it has added what it could read. Of a data directory that has
// records, only the decisions in that of the embedded database are beyond doubt.
func (s *salvage) add(ctx context.Context, path string) error {
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		if isDatabase(path) {
			return s.addDatabase(ctx, path, s.decisions)
		}
		return s.decisions.ReadFile(path)
	}
	s.files = append(s.files, blob.ReadDir(server.FilesDir(path)))
	noRecord := s.decisions.ReadFile(decisions.FileOf(path, ""))
	if errors.Is(noRecord, fs.ErrNotExist) { // path may be a directory of records
		noRecord = s.decisions.ReadFile(filepath.Join(path, filepath.Base(decisions.FileOf(path, ""))))
	}
	ofDatabase := s.decisions
	if _, err := os.Stat(filepath.Join(path, decisions.DirName)); err == nil {
		ofDatabase = s.doubtful
	}
	noDatabase := s.addDatabase(ctx, filepath.Join(path, server.EmbeddedFile), ofDatabase)
	switch others := errors.Join(s.doubtful.ReadDir(ctx, filepath.Join(path, decisions.DirName)), s.doubtful.ReadDir(ctx, path)); {
	case others != nil:
		return others
	case errors.Is(noRecord, fs.ErrNotExist) && errors.Is(noDatabase, fs.ErrNotExist) && len(s.doubtful) > 0:
		return nil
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
		s.open, s.files = append(s.open, db), append(s.files, db, backups.FilesBeside(path))
	}
	return db, err
}

func (s *salvage) addDatabase(ctx context.Context, path string, into decisions.Set) error {
	db, err := s.addFiles(ctx, path)
	if err != nil {
		return err
	}
	all, err := db.Decisions(ctx)
	for _, d := range all {
		into.Add(d)
	}
	return err
}

func (s *salvage) unconfirmed() decisions.Set { return s.doubtful.Without(s.decisions) }

// save adds the decisions to the records in a data directory, which the node reads before it serves.
func (s *salvage) save(ctx context.Context, dataDir string) error {
	path := decisions.FileOf(dataDir, "")
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	if err := decisions.AddUnconfirmed(ctx, path, s.unconfirmed()); err != nil || len(s.decisions) == 0 {
		return err
	}
	place := decisions.InFile(path)
	unreadable := place.Read(ctx, s.decisions)
	record, err := s.decisions.Encode()
	if err := errors.Join(unreadable, err); err != nil {
		return err
	}
	return place.Write(ctx, record)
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
