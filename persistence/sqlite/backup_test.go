package sqlite_test

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"catbird/persistence"
	"catbird/persistence/sqlite"
	"catbird/test/sqlitetest"
)

func expectNoError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func openDir(t *testing.T, dir string) *sqlite.Store {
	t.Helper()
	s, err := sqlite.Open(t.Context(), sqlite.Config{Dir: dir})
	expectNoError(t, err)
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func expectFiles(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	expectNoError(t, err)
	var got []string
	for _, e := range entries {
		got = append(got, e.Name())
	}
	if !slices.Equal(got, want) {
		t.Errorf("got the files %q, want %q", got, want)
	}
}

func TestBackupAndRestore(t *testing.T) {
	dir, backups := sqlitetest.Dir(t), t.TempDir()
	s := openDir(t, dir)
	create(t, s, "aa")
	send(t, s, "aa", []byte("only in the write-ahead log"))

	abandoned := filepath.Join(backups, ".catbird-partial-1")
	expectNoError(t, os.Mkdir(abandoned, 0o700))
	expectNoError(t, os.WriteFile(filepath.Join(abandoned, "partial"), []byte("of a killed process"), 0o600))
	file := filepath.Join(backups, "a #1?.db")
	expectNoError(t, sqlite.Backup(t.Context(), dir, file))
	expectFiles(t, backups, "a #1?.db")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("got %v, %v; want a file that only its owner can read", info, err)
	}

	send(t, s, "aa", []byte("after the backup"))
	if err := sqlite.Backup(t.Context(), dir, file); !errors.Is(err, fs.ErrExist) {
		t.Errorf("a second backup to the same file: got %v, want ErrExist", err)
	}
	restored := filepath.Join(t.TempDir(), "new")
	expectNoError(t, sqlite.Restore(t.Context(), file, restored))
	expectFiles(t, restored, "catbird.db", "catbird.lock")
	if got := seqs(readLog(t, openDir(t, restored), persistence.MessagesQuery{Convo: "aa"})); got != "[1]" {
		t.Errorf("the restored log has %s, want [1]", got)
	}
}

func TestFailedBackupLeavesNoFile(t *testing.T) {
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	damaged := sqlitetest.Dir(t)
	path := filepath.Join(damaged, "catbird.db")
	data, err := os.ReadFile(path)
	expectNoError(t, err)
	copy(data[3*4096:], bytes.Repeat([]byte{0xff}, 4*4096)) // the first tables, but not the list of migrations
	expectNoError(t, os.WriteFile(path, data, 0o600))

	backups := t.TempDir()
	file := filepath.Join(backups, "a.db")
	for name, err := range map[string]error{
		"no database":   sqlite.Backup(t.Context(), t.TempDir(), file),
		"damaged":       sqlite.Backup(t.Context(), damaged, file),
		"canceled":      sqlite.Backup(canceled, sqlitetest.Dir(t), file),
		"no directory":  sqlite.Backup(t.Context(), sqlitetest.Dir(t), filepath.Join(backups, "missing", "a.db")),
		"reserved name": sqlite.Backup(t.Context(), sqlitetest.Dir(t), filepath.Join(backups, "catbird.db-journal")),
	} {
		if err == nil {
			t.Errorf("%s: the backup succeeded", name)
		}
	}
	expectFiles(t, backups)
}

func TestRestoreRefusals(t *testing.T) {
	file := filepath.Join(t.TempDir(), "a.db")
	expectNoError(t, sqlite.Backup(t.Context(), sqlitetest.Dir(t), file))
	inUse, withLog := sqlitetest.Dir(t), t.TempDir()
	openDir(t, inUse)
	expectNoError(t, os.WriteFile(filepath.Join(withLog, "catbird.db-wal"), nil, 0o600))
	for dir, want := range map[string]error{inUse: sqlite.ErrInUse, sqlitetest.Dir(t): fs.ErrExist, withLog: fs.ErrExist} {
		if err := sqlite.Restore(t.Context(), file, dir); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}

	data, err := os.ReadFile(file)
	expectNoError(t, err)
	for _, content := range [][]byte{nil, []byte("not a database"), data[:len(data)/2]} {
		expectNoError(t, os.WriteFile(file, content, 0o600))
		dir := t.TempDir()
		if sqlite.Restore(t.Context(), file, dir) == nil {
			t.Errorf("a broken backup of %d bytes was restored", len(content))
		}
		expectFiles(t, dir, ".catbird-partial-restore", "catbird.lock")
	}
}
