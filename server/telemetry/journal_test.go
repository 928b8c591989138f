package telemetry

import (
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestLinesHaveTheirPriorityOnlyInTheJournal(t *testing.T) {
	dir := t.TempDir()
	for _, format := range []string{FormatJSON, FormatText} {
		for name, want := range map[string]string{"journal": "<7><7><6><4><3><3>", "redirected": ""} {
			f, err := os.Create(filepath.Join(dir, name))
			if err != nil {
				t.Fatal(err)
			}
			var journal syscall.Stat_t
			_ = syscall.Stat(filepath.Join(dir, "journal"), &journal) // it may not exist yet
			t.Setenv("JOURNAL_STREAM", fmt.Sprintf("%d:%d", journal.Dev, journal.Ino))
			log := NewLogger(f, Levels{base: LevelTrace}, format)
			for _, level := range []slog.Level{LevelTrace, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn, slog.LevelError} {
				log.Log(t.Context(), level, "level=ERROR\n<0>", "level", "WARN")
			}
			fmt.Fprintln(f, Priority(f, slog.LevelError)+"error")
			if err := f.Close(); err != nil {
				t.Fatal(err)
			}
			text, err := os.ReadFile(f.Name())
			got := ""
			for line := range strings.Lines(string(text)) {
				if line[0] == '<' {
					got += line[:3]
				}
			}
			if err != nil || got != want {
				t.Errorf("%s, %s: got %q, %v; want %q", format, name, got, err, want)
			}
		}
	}
}
