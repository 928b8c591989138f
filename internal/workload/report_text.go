package workload

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// maxShownErrors is how many kinds of errors a table lists.
const maxShownErrors = 20

// Write writes the report as text. Text from servers is quoted, because it may contain control
// characters.
func (r *Report) Write(w io.Writer) error {
	t := &table{Writer: tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)}
	t.line("run %s: %s, %s", r.Run, formatSeconds(r.Seconds), r.Settings)
	if r.EndedEarly {
		t.line("ended early, after less than the planned %s", formatSeconds(r.Settings.DurationSeconds))
	}
	t.line("")
	r.writeOperations(t)
	r.writeRemarks(t)
	t.writeErrors("ERRORS OF OPERATIONS", r.Errors)
	if r.Repeated > 0 { // otherwise both are equal
		t.writeErrors("ERRORS OF ATTEMPTS", r.AttemptErrors)
	}
	r.writeEvents(t)
	r.writeVerification(t)
	if t.err == nil {
		t.err = t.Flush()
	}
	if t.err != nil {
		return fmt.Errorf("write the report: %w", t.err)
	}
	return nil
}

// table writes aligned columns and keeps the first error.
type table struct {
	*tabwriter.Writer
	err error
}

func (t *table) line(format string, args ...any) {
	if _, err := fmt.Fprintf(t.Writer, format+"\n", args...); err != nil && t.err == nil {
		t.err = err
	}
}

func (t *table) row(cells ...any) {
	texts := make([]string, len(cells))
	for i, c := range cells {
		texts[i] = fmt.Sprint(c)
	}
	t.line("%s", strings.Join(texts, "\t"))
}

func (r *Report) writeOperations(t *table) {
	t.row("OPERATION", "OK", "CONFLICT", "FAILED", "OK/s", "p50", "p90", "p99", "p99.9", "MAX")
	for _, o := range append(slices.Clone(r.Operations), r.Total) {
		name := string(o.Op)
		if name == "" {
			name = "all"
		}
		t.row(name, o.OK, o.Conflicts, o.Failed, fmt.Sprintf("%.1f", o.PerSecond),
			FormatLatency(o.P50), FormatLatency(o.P90), FormatLatency(o.P99), FormatLatency(o.P999), FormatLatency(o.Max))
	}
	t.line("")
}

func (r *Report) writeRemarks(t *table) {
	if r.Settings.Mix[OpenApp] > 0 { // these two define the capacity
		p95 := map[Op]float64{}
		for _, o := range r.Operations {
			p95[o.Op] = o.P95
		}
		t.line("p95 of sendMessage %s, of openApp %s", FormatLatency(p95[SendMessage]), FormatLatency(p95[OpenApp]))
	}
	if d := r.Delivery; d.Count > 0 {
		t.line("%d deliveries from sender to reader: p50 %s, p99 %s, max %s", d.Count, FormatLatency(d.P50), FormatLatency(d.P99), FormatLatency(d.Max))
	}
	if rate := r.Settings.RatePerSecond; rate > 0 {
		var ended int64
		for _, o := range r.Operations {
			if !r.Settings.Chat || o.Op != UpdateRead { // the marks of a chat are not scheduled
				ended += o.OK + o.Conflicts + o.Failed
			}
		}
		t.line("%.1f operations were due per second, and %.1f completed", rate, float64(ended)/max(r.Seconds, 1e-9))
		if r.Settings.Chat {
			t.line("readers also call updateRead for each message, which that rate leaves out")
		}
	}
	if r.Settings.Chat && r.Settings.Mix[SendEphemeral] > 0 {
		t.line("sendEphemeral over a subscription has no response, so it counts as OK even if the server refuses it")
	}
	if r.Late > 0 {
		t.line("%d operations started late, by up to %s, because all clients or this machine were busy; their latencies include the delay", r.Late, FormatLatency(r.LatestMs))
	}
	if r.Skipped > 0 {
		t.line("%d operations were due but never started, because no client was free; they are missing above", r.Skipped)
	}
	t.line("%d requests, %d of them retries", r.Requests, r.Repeated)
	for _, n := range r.Nodes {
		t.line("%s: %d requests, %d without a response", n.URL, n.Requests, n.Unanswered)
	}
}

func (t *table) writeErrors(title string, list []ErrorCount) {
	if len(list) == 0 {
		return
	}
	t.line("")
	t.row(title, "FROM", "ERROR", "COUNT", "EXAMPLE")
	for _, e := range list[:min(len(list), maxShownErrors)] {
		t.row(e.Operation, e.Origin, e.ErrorName, e.Count, strconv.Quote(e.Example))
	}
	if more := len(list) - maxShownErrors; more > 0 {
		t.line("and %d kinds more", more)
	}
}

func (r *Report) writeEvents(t *table) {
	if len(r.Events) == 0 {
		return
	}
	t.line("")
	t.row("EVENT AT", "")
	for _, e := range r.Events {
		t.row(fmt.Sprintf("%+.1fs", e.Time.Sub(r.Started).Seconds()), escapeControls(e.Text))
	}
}

func (r *Report) writeVerification(t *table) {
	v := &r.Verification
	t.line("")
	t.line("%s", v.Summary())
	for _, f := range v.Findings {
		t.line("  %s, conversation %s: %s", f.Kind, f.Convo, escapeControls(f.Text))
	}
	if total := v.totalFindings(); total > int64(len(v.Findings)) {
		t.line("  and %d more", total-int64(len(v.Findings)))
	}
}

// Summary describes the result in one or two sentences.
func (v *Verification) Summary() string {
	var b strings.Builder
	if v.Complete {
		fmt.Fprintf(&b, "Verified %d conversations with %d messages and %d commits in %s.", v.Conversations, v.Messages, v.Commits, formatSeconds(v.Seconds))
	} else {
		fmt.Fprintf(&b, "NOT VERIFIED, reading failed after %d conversations: %s.", v.Conversations, strconv.Quote(v.Error))
	}
	if n := v.UncertainStored + v.UncertainMissing; n > 0 {
		fmt.Fprintf(&b, " Of %d changes with an unknown outcome, %d were stored.", n, v.UncertainStored)
	}
	switch total := v.totalFindings(); {
	case total > 0:
		fmt.Fprintf(&b, " VIOLATIONS: %d (%s).", total, v.formatCounts())
	case v.Complete:
		b.WriteString(" Every acknowledged change is stored exactly once, and no response was stale.")
	}
	return b.String()
}

func (v *Verification) totalFindings() (n int64) {
	for _, c := range v.Counts {
		n += c
	}
	return n
}

func (v *Verification) formatCounts() string {
	var parts []string
	for k, n := range v.Counts {
		parts = append(parts, fmt.Sprintf("%s %d", k, n))
	}
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// String returns the name with the HTTP status.
func (n ErrorName) String() string {
	s := n.Name
	if n.Status != 0 {
		s = fmt.Sprintf("%d %s", n.Status, s)
	}
	if n.Unknown {
		s += ", outcome unknown"
	}
	return s
}

// String describes the load in one line.
func (s Settings) String() string {
	loop := fmt.Sprintf("closed loop of %d clients", s.Clients)
	if s.RatePerSecond > 0 {
		loop = fmt.Sprintf("open loop at %g/s, at most %d clients", s.RatePerSecond, s.Clients)
	}
	size := "recorded MLS messages"
	if s.Payload == Random {
		size = fmt.Sprintf("messages of %d random bytes", s.MessageBytes)
	}
	if s.Mix[OpenApp] > 0 {
		loop = "everyday chat, " + loop
	} else if s.Chat {
		loop = "chat, " + loop
	}
	return fmt.Sprintf("%s; %d conversations of %d members; %s; %s; seed %d", loop, s.Conversations, s.Members,
		strings.ReplaceAll(s.Mix.String(), ",", ", "), size, s.Seed)
}

// FormatLatency formats milliseconds with a suitable unit.
func FormatLatency(ms float64) string {
	switch d := time.Duration(ms * float64(time.Millisecond)); {
	case d == 0:
		return "-"
	case d < time.Millisecond:
		return fmt.Sprintf("%dµs", d.Microseconds())
	case d < 100*time.Millisecond:
		return fmt.Sprintf("%.1fms", ms)
	case d < time.Second:
		return fmt.Sprintf("%.0fms", ms)
	default:
		return fmt.Sprintf("%.2fs", d.Seconds())
	}
}

func formatSeconds(s float64) string { return fmt.Sprintf("%.1fs", s) }

// escapeControls escapes control characters.
func escapeControls(s string) string { return strings.Trim(strconv.Quote(s), `"`) }
