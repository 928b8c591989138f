package telemetry

import (
	"fmt"
	"io"
	"log/slog"
	"os"
	"regexp"
	"syscall"
)

// Priority returns the prefix that gives a line the priority of level if w is systemd's journal, and otherwise "".
func Priority(w io.Writer, level slog.Level) string {
	if !isJournal(w) {
		return ""
	}
	return priorityPrefix(level)
}

// isJournal compares w with JOURNAL_STREAM, because a process also inherits that variable if its output is redirected.
func isJournal(w io.Writer) bool {
	f, isFile := w.(*os.File)
	if !isFile {
		return false
	}
	info, err := f.Stat()
	if err != nil {
		return false
	}
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && os.Getenv("JOURNAL_STREAM") == fmt.Sprintf("%d:%d", stat.Dev, stat.Ino)
}

func priorityPrefix(level slog.Level) string {
	switch {
	case level >= slog.LevelError:
		return "<3>"
	case level >= slog.LevelWarn:
		return "<4>"
	case level >= slog.LevelInfo:
		return "<6>"
	default:
		return "<7>"
	}
}

// levelField matches the level of a record in both formats. Only the time precedes it.
var levelField = regexp.MustCompile(`level(?:=|":")([A-Z]+)`)

// priorityWriter puts the priority before each record. The handlers of slog write a record as one line, in one call.
type priorityWriter struct{ next io.Writer }

// Write implements io.Writer.
func (w priorityWriter) Write(record []byte) (int, error) {
	level := slog.LevelInfo
	if field := levelField.FindSubmatch(record); field != nil {
		level, _ = parseLevel(string(field[1]))
	}
	if _, err := w.next.Write(append([]byte(priorityPrefix(level)), record...)); err != nil {
		return 0, err
	}
	return len(record), nil
}
