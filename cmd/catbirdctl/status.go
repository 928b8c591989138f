package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/term"

	"catbird/router/admin"
	"catbird/server/status"
	"catbird/server/telemetry"
	"catbird/server/upkeep"
)

const (
	// startPatience is how long the daily check waits for a server that is starting, as it is after a boot.
	startPatience = 20 * time.Second
	alertPause    = 2 * time.Second
	// statusIndent is the width of the columns before a finding's text.
	statusIndent = 22
)

type statusCmd struct {
	Notify    bool   `name:"notify" xor:"alert" help:"Also send new and ended problems to ALERT_URL, and call HEARTBEAT_URL if there is no problem."`
	TestAlert bool   `name:"test-alert" xor:"alert" help:"Only send a test message to ALERT_URL."`
	StateFile string `name:"state-file" placeholder:"FILE" help:"Where --notify remembers the problems that it has sent. The default is /var/lib/catbird-status/sent.json, or in the container DATA_DIR/upkeep/sent.json."`
	Urgent    bool   `name:"urgent" help:"Check only the server, its cluster, its crashes, the rollout, the reports and early deletions, and do not call HEARTBEAT_URL."`
}

// Run checks the installation.
func (c *statusCmd) Run(ctx context.Context, t *tool) error {
	settings, invalid, err := loadSettings()
	if err != nil && t.target.isLocal() {
		return err
	}
	platform, stateDir, unit := status.ThisPlatform(), "/var/lib/catbird-status", status.SystemdUnit
	if platform != status.Systemd {
		stateDir, unit = upkeep.StateDir(settings.Database.DataDir), nil
	}
	c.StateFile = cmp.Or(c.StateFile, filepath.Join(stateDir, "sent.json"))
	if c.Urgent {
		settings.Alerts.Heartbeat = ""
	}
	timeout := t.timeoutOr(requestTimeout)
	host, _ := os.Hostname() // the host name is only a fallback for the domain
	notifier := status.Notifier{
		Alerts: settings.Alerts, Name: cmp.Or(settings.Site.Domain, host), StateFile: c.StateFile, Timeout: timeout, Pause: min(alertPause, timeout/10),
	}
	if c.TestAlert {
		return sendTestAlert(ctx, t, &notifier)
	}
	checker := status.Checker{
		Node: func(ctx context.Context) (*admin.Client, error) { return t.connect(ctx, timeout) }, Timeout: timeout,
		Platform: platform, Urgent: c.Urgent,
	}
	if t.target.isLocal() {
		checker.Machine = &status.Machine{Settings: settings, Invalid: invalid, Unit: unit}
	}
	if c.Notify {
		checker.Patience = min(startPatience, timeout)
	}
	report := checker.Run(ctx)
	if ctx.Err() != nil { // after an interruption, failed checks say nothing about the service
		return context.Cause(ctx)
	}
	err = write(t, report, writeStatus)
	if c.Notify {
		err = errors.Join(err, notifier.Notify(ctx, report))
	}
	if err == nil && len(report.Problems()) > 0 {
		return errCheckFailed
	}
	return err
}

func sendTestAlert(ctx context.Context, t *tool, n *status.Notifier) error {
	if n.Alerts.URL == "" {
		return errors.New("ALERT_URL is not set")
	}
	if err := n.Alerts.Check(); err != nil {
		return err
	}
	if err := n.Send(ctx, "This is a test. Problems will arrive here."); err != nil {
		return err
	}
	return printLine(t.out, "Sent a test message to ALERT_URL.")
}

// writeStatus writes each finding with its advice below it. On a terminal, it wraps the texts.
func writeStatus(w io.Writer, r status.Report) error {
	width := math.MaxInt
	if f, isFile := w.(*os.File); isFile {
		if columns, _, err := term.GetSize(int(f.Fd())); err == nil && columns >= 2*statusIndent {
			width = columns - statusIndent
		}
	}
	var out strings.Builder
	for _, f := range r.Findings {
		state, priority := string(f.State), ""
		if f.State == status.Problem {
			state, priority = "PROBLEM", telemetry.Priority(w, slog.LevelError)
		}
		label := fmt.Sprintf("%-9s%s", state, f.Check)
		for _, line := range append(wrapWords(f.Text, width), wrapWords(f.Advice, width)...) {
			fmt.Fprintf(&out, "%s%-*s%s\n", priority, statusIndent, label, line)
			label = ""
		}
	}
	if n := len(r.Problems()); n > 0 {
		fmt.Fprintf(&out, "\nFound %s.\n", status.Count(n, "problem"))
	} else {
		out.WriteString("\nFound no problem.\n")
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// wrapWords splits text into sanitized lines of at most width bytes, unless a word is longer.
func wrapWords(text string, width int) (lines []string) {
	for word := range strings.FieldsSeq(sanitize(text)) {
		if last := len(lines) - 1; last >= 0 && len(lines[last])+len(word) < width {
			lines[last] += " " + word
		} else {
			lines = append(lines, word)
		}
	}
	return lines
}
