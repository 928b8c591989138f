package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"catbird/internal/printable"
	"catbird/persistence"
	"catbird/router/admin"
)

// newJSONEncoder returns an encoder that escapes invisible characters.
func newJSONEncoder(w io.Writer) *json.Encoder { return json.NewEncoder(printable.NewWriter(w)) }

// writeJSON writes v as indented JSON.
func writeJSON(w io.Writer, v any) error {
	e := newJSONEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(v)
}

// table writes rows in columns. An empty row begins another table.
type table struct{ *tabwriter.Writer }

func newTable(w io.Writer) table { return table{tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)} }

func (t table) row(cells ...any) {
	texts := make([]string, len(cells))
	for i, c := range cells {
		texts[i] = sanitize(fmt.Sprint(c))
	}
	fmt.Fprintln(t, strings.Join(texts, "\t"))
}

// sanitize replaces invisible characters, which could be commands to the terminal or reorder the text.
func sanitize(s string) string { return printable.Line(s) }

// printLine writes a formatted line, sanitized.
func printLine(w io.Writer, format string, args ...any) error {
	_, err := fmt.Fprintln(w, sanitize(fmt.Sprintf(format, args...)))
	return err
}

// writeIntegrity writes the number of findings of each kind, and examples.
func writeIntegrity(w io.Writer, i persistence.Integrity) error {
	kinds := []struct {
		name string
		f    persistence.Finding
	}{
		{"duplicate epochs", i.DuplicateEpochs},
		{"missing epochs", i.MissingEpochs},
		{"sequence gaps", i.SequenceGaps},
		{"epoch mismatches", i.EpochMismatches},
		{"missing files", i.MissingFiles},
	}
	if i.MissingFiles.Count == 0 { // not every check looks for files
		kinds = kinds[:len(kinds)-1]
	}
	t := newTable(w)
	t.row("FOUND", "COUNT")
	for _, k := range kinds {
		t.row(k.name, k.f.Count)
	}
	if i.Clean() {
		return t.Flush()
	}
	t.row()
	t.row("KIND", "CONVERSATION", "EPOCH", "SEQ", "DETAIL")
	for _, k := range kinds {
		for _, e := range k.f.Examples {
			t.row(k.name, e.Convo, formatOptional(e.Epoch), formatOptional(e.Seq), e.Detail)
		}
	}
	return t.Flush()
}

func formatOptional[T any](n *T) string {
	if n == nil {
		return "-"
	}
	return fmt.Sprint(*n)
}

// writeOverview writes one conversation.
func writeOverview(w io.Writer, o persistence.Overview) error {
	t := newTable(w)
	t.row("conversation", o.ID)
	t.row("creator", o.Creator)
	t.row("created", formatTime(o.CreatedAt))
	t.row("epoch", o.Epoch)
	t.row("seq", o.Seq)
	t.row()
	t.row("MEMBER", "JOINED", "LEFT", "UNREAD")
	for _, m := range o.Members {
		t.row(m.DID, formatTime(m.JoinedAt), formatOptionalTime(m.LeftAt), m.Unread)
	}
	t.row()
	t.row("EPOCH", "COMMITS", "MESSAGES", "FIRST", "LAST")
	for _, e := range o.ByEpoch {
		t.row(e.Epoch, e.Commits, e.Messages, formatTime(e.First), formatTime(e.Last))
	}
	return t.Flush()
}

func formatTime(t time.Time) string {
	if t.IsZero() {
		return "-"
	}
	return t.UTC().Format(time.RFC3339)
}

func formatOptionalTime(t *time.Time) string { return formatTime(*cmp.Or(t, &time.Time{})) }

// writeFlags writes a node's flags.
func writeFlags(w io.Writer, f admin.Flags) error {
	t := newTable(w)
	t.row("actor system", onOff(f.ActorSystem))
	t.row("rollout", fmt.Sprintf("%d%%", f.RolloutPercent))
	if f.Rollback != nil {
		t.row("rollback", explainRollback(*f.Rollback, f.ActorSystem))
	}
	return t.Flush()
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}

// writeActors writes a page of a node's actors.
func writeActors(w io.Writer, p admin.ActorsPage) error {
	t := newTable(w)
	t.row("CONVERSATION", "EPOCH", "SEQ", "FENCE", "WAITING", "IDLE")
	for _, a := range p.Actors {
		t.row(a.Convo, a.Epoch, a.Seq, a.Fence, a.Mailbox, formatSeconds(a.IdleSeconds))
	}
	if p.Cursor != "" {
		t.row()
		t.row("There are more: use --cursor " + p.Cursor)
	}
	return t.Flush()
}
