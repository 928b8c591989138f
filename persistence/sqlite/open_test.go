package sqlite_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"catbird/persistence"
	"catbird/persistence/sqlite"
)

func TestOpenLocksTheDirectory(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	first, err := sqlite.Open(t.Context(), sqlite.Config{Dir: dir})
	if err != nil {
		t.Fatal(err)
	}
	_, err = sqlite.Open(t.Context(), sqlite.Config{Dir: dir})
	if !errors.Is(err, sqlite.ErrInUse) || !strings.Contains(err.Error(), dir) {
		t.Fatalf("second Open: got error %v, want one that names %s", err, dir)
	}
	for range 2 {
		if err := first.Close(); err != nil {
			t.Fatal(err)
		}
	}
	openStore(t, dir)
}

func TestOpenKeepsFilesPrivate(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "made", "with parents")
	s := openStore(t, dir)
	create(t, s, "aa")
	files, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	if len(files) < 3 { // the database, its log, the lock
		t.Fatalf("got files %v, want at least 3", files)
	}
	for _, f := range files {
		info, err := f.Info()
		if err != nil {
			t.Fatal(err)
		}
		if mode := info.Mode().Perm(); mode&0o077 != 0 {
			t.Errorf("%s has mode %o, want access for the owner only", f.Name(), mode)
		}
	}
}

func TestOpenInvalidDirectory(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	notDatabase := t.TempDir()
	if err := os.WriteFile(filepath.Join(notDatabase, "catbird.db"), bytes.Repeat([]byte("no database "), 1000), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, dir := range map[string]string{"none": "", "a file": file, "below a file": filepath.Join(file, "x"), "no database": notDatabase} {
		s, err := sqlite.Open(t.Context(), sqlite.Config{Dir: dir})
		if err == nil {
			t.Errorf("%s: Open succeeded, want an error", name)
			s.Close()
		}
	}
	// A failed Open releases the directory.
	if err := os.Remove(filepath.Join(notDatabase, "catbird.db")); err != nil {
		t.Fatal(err)
	}
	openStore(t, notDatabase)
}

func TestDataSurvivesReopen(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "100% of ?#&odd names")
	s := openStore(t, dir)
	create(t, s, "aa")
	send(t, s, "aa", []byte("one"))
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	s = openStore(t, dir)
	if err := s.Prepare(t.Context()); err != nil {
		t.Fatalf("prepare twice: %v", err)
	}
	p := readLog(t, s, persistence.MessagesQuery{Convo: "aa"})
	if len(p.Messages) != 1 || string(p.Messages[0].Ciphertext) != "one" {
		t.Fatalf("got messages %+v, want the one sent before reopening", p.Messages)
	}
	if _, err := os.Stat(filepath.Join(dir, "catbird.db")); err != nil {
		t.Fatal(err)
	}
}

func TestUnpreparedStore(t *testing.T) {
	t.Parallel()
	s, err := sqlite.Open(t.Context(), sqlite.Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.Ping(t.Context()); err != nil {
		t.Fatalf("ping: %v", err)
	}
	if _, err := s.LiveSessions(t.Context()); err == nil || errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("got error %v, want an error other than ErrUnavailable", err)
	}
}
