package sqlite_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"catbird/persistence/sqlite"
)

// However a restore has ended, a node must not serve from an empty database in its place.
func TestOpenRefusesAnUnfinishedRestore(t *testing.T) {
	t.Parallel()
	source, backup := t.TempDir(), filepath.Join(t.TempDir(), "backup.db")
	create(t, openStore(t, source), "aa")
	if err := sqlite.Backup(t.Context(), source, backup); err != nil {
		t.Fatal(err)
	}
	for name, restore := range map[string]func(dir string) error{
		"killed": func(dir string) error { // keeps what the directory has in the middle of a restore
			running := t.TempDir()
			return sqlite.Restore(t.Context(), backup, running, func(*sqlite.Reader) error {
				return errors.Join(os.CopyFS(dir, os.DirFS(running)), errors.New("killed"))
			})
		},
		"failed": func(dir string) error {
			return sqlite.Restore(t.Context(), backup, dir, func(*sqlite.Reader) error { return errors.New("the disk is full") })
		},
		"mistyped": func(dir string) error { return sqlite.Restore(t.Context(), backup+"x", dir) },
	} {
		dir := t.TempDir()
		if restore(dir) == nil {
			t.Fatalf("%s: the restore has succeeded", name)
		}
		if s, err := sqlite.Open(t.Context(), sqlite.Config{Dir: dir}); err == nil {
			t.Errorf("%s: the directory opens: %v", name, s.Close())
			continue
		} else if !strings.Contains(err.Error(), "run catbird-server restore again") {
			t.Errorf("%s: %v", name, err)
		}
		if err := sqlite.Restore(t.Context(), backup, dir); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		openStore(t, dir)
		if left, _ := filepath.Glob(dir + "/.catbird-*"); len(left) > 0 {
			t.Errorf("%s: the second restore leaves %q", name, left)
		}
	}
}
