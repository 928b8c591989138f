package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"catbird/internal/mimi"
	"catbird/router/admin"
	"catbird/router/moderation"
)

type reportsCmd struct {
	List  listReportsCmd `cmd:"" default:"withargs" help:"List the open reports, oldest first."`
	Show  showReportCmd  `cmd:"" help:"Show a report with the text and the files of its message."`
	File  reportFileCmd  `cmd:"" help:"Download and decrypt a file of a reported message."`
	Close closeReportCmd `cmd:"" help:"Close a report."`
}

type listReportsCmd struct {
	All    bool   `name:"all" help:"Include closed reports."`
	Cursor string `name:"cursor" help:"Continue after an earlier page."`
}

// Run lists a page of reports.
func (c *listReportsCmd) Run(ctx context.Context, t *tool) error {
	return queryWithHandles(ctx, t, func(node *admin.Client) (admin.ReportsPage, error) { return node.Reports(ctx, c.All, c.Cursor) }, writeReports)
}

type showReportCmd struct {
	ID string `arg:"" help:"The report's id."`
}

// Run shows a report.
func (c *showReportCmd) Run(ctx context.Context, t *tool) error {
	return queryWithHandles(ctx, t, func(node *admin.Client) (moderation.Report, error) { return node.Report(ctx, c.ID) }, writeReport)
}

type closeReportCmd struct {
	ID   string `arg:"" help:"The report's id."`
	Note string `name:"note" help:"What was decided. Only operators see it."`
}

// Run closes a report.
func (c *closeReportCmd) Run(ctx context.Context, t *tool) error {
	return query(ctx, t, func(node *admin.Client) (moderation.Report, error) { return node.CloseReport(ctx, c.ID, c.Note) },
		func(w io.Writer, r moderation.Report) error { return printLine(w, "report %s is closed", r.ID) })
}

func writeReports(w io.Writer, p admin.ReportsPage, lookUp handleLookup) error {
	if len(p.Reports) == 0 {
		return printLine(w, "There are no reports to list.")
	}
	var dids []string
	for _, r := range p.Reports {
		dids = append(dids, r.Sender)
	}
	t, names := newTable(w), lookUp(dids...)
	t.row("REPORT", "STATE", "REPORTED", "SENDER", "HANDLE", "PROOF", "REASON")
	for _, r := range p.Reports {
		state := "open"
		if r.ClosedAt != nil {
			state = "closed"
		}
		t.row(r.ID, state, formatTime(r.CreatedAt), r.Sender, names.of(r.Sender), proofOf(r.Unproven), summarize(r.Reason))
	}
	if err := t.Flush(); err != nil || p.Cursor == "" {
		return err
	}
	fmt.Fprintln(w)
	return printLine(w, "There may be more: add --cursor %s", p.Cursor)
}

func proofOf(unproven bool) string {
	if unproven {
		return "UNPROVEN"
	}
	return "verified"
}

// summarize returns the start of a text on one line.
func summarize(text string) string {
	const width = 40
	runes := []rune(strings.Join(strings.Fields(text), " "))
	if len(runes) > width {
		return string(runes[:width-1]) + "…"
	}
	return cmp.Or(string(runes), "-")
}

func writeReport(w io.Writer, r moderation.Report, lookUp handleLookup) error {
	versions := r.Versions
	t, names := newTable(w), lookUp(r.Reporter, r.Sender)
	t.row("report", r.ID)
	t.row("reporter", names.beside(r.Reporter))
	t.row("reported", formatTime(r.CreatedAt))
	t.row("sender", names.beside(r.Sender))
	t.row("proof", proofOf(r.Unproven))
	if !versions[0].SentAt.IsZero() {
		t.row("sent", formatTime(r.SentAt))
	}
	t.row("conversation", r.Convo)
	t.row("seq", r.Seq)
	if r.ClosedAt != nil {
		t.row("closed", formatTime(*r.ClosedAt))
	}
	if err := t.Flush(); err != nil {
		return err
	}
	writeQuoted(w, "Reason, in the reporter's words:", r.Reason)
	writeQuoted(w, "Operator's note:", r.Note)
	firstFile := 1
	for i, v := range versions {
		if len(versions) > 1 {
			fmt.Fprintf(w, "\nVersion %d of %d, seq %d of conversation %s", len(versions)-i, len(versions), v.Seq, sanitize(v.Convo))
			if !v.SentAt.IsZero() {
				fmt.Fprint(w, ", sent ", formatTime(v.SentAt))
			}
			fmt.Fprintln(w)
		}
		writeText(w, v)
		if err := writeReportedFiles(w, v.Files, firstFile); err != nil {
			return err
		}
		firstFile += len(v.Files)
	}
	return nil
}

func writeText(w io.Writer, v moderation.Version) {
	proof := "Verified"
	if v.Unproven {
		proof = "UNPROVEN"
		fact := "The log has a message by this sender, but does not prove its content."
		if v.SentAt.IsZero() {
			fact = "The log has no such message by this sender."
		}
		fmt.Fprintf(w, "\nUNPROVEN: the reporter may have made this up. %s\n", fact)
	}
	switch {
	case v.Unproven && len(v.Content) == 0:
		fmt.Fprintln(w, "\nThe reporter no longer has the content.")
	case v.Text == "" && len(v.Files) == 0 && len(v.Custom) == 0:
		fmt.Fprintln(w, "\nThe message has no text or file that clients show. --json prints its bytes.")
	case v.Edit:
		writeQuoted(w, proof+" text of an edit:", v.Text)
	default:
		writeQuoted(w, proof+" text:", v.Text)
	}
	for _, custom := range v.Custom {
		writeQuoted(w, proof+" custom content, which apps may show in place of the text:", custom.Type+"\n"+custom.JSON)
	}
}

func writeReportedFiles(w io.Writer, files []mimi.File, firstNumber int) error {
	if len(files) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := newTable(w)
	t.row("FILE", "BYTES", "TYPE", "NAME", "DESCRIPTION")
	for i, f := range files {
		t.row(firstNumber+i, max(f.Size, gcmTagSize)-gcmTagSize, f.Type, f.Name, f.Description)
	}
	return t.Flush()
}

// writeQuoted marks each line of a user's text, so that it cannot imitate the tool's output.
func writeQuoted(w io.Writer, title, text string) {
	if text == "" {
		return
	}
	fmt.Fprintf(w, "\n%s\n", title)
	for line := range strings.Lines(text) {
		fmt.Fprintln(w, "  |", sanitize(strings.ReplaceAll(strings.TrimRight(line, "\r\n"), "\t", "    ")))
	}
}
