package sqlite

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"catbird/internal/disk"
	"catbird/test/smalldisk"
)

func TestReserveHasRoomForMigrationsAndSmallFiles(t *testing.T) {
	smalldisk.Run(t, 16<<20, func(t *testing.T, d smalldisk.Disk) {
		must := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		dir := string(d)
		d.Fill(t)
		if _, err := Open(t.Context(), Config{Dir: dir}); err == nil || !strings.Contains(err.Error(), "the disk is full") {
			t.Fatalf("without a reserve: got error %v", err)
		}
		d.Free(t)
		must(disk.Occupy(filepath.Join(dir, reserveName), 8<<20))
		d.Fill(t)
		s, err := Open(t.Context(), Config{Dir: dir})
		must(err)
		defer func() { must(s.Close()) }()
		d.Fill(t)
		must(s.Prepare(t.Context()))
		d.Fill(t)
		must(s.UseReserve(t.Context(), func() error { return os.WriteFile(filepath.Join(dir, "record"), []byte("text"), 0o600) }))
	})
}
