package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"catbird/router/admin"
	"catbird/server/status"
)

// snapshot is the state of a cluster at one time.
type snapshot struct {
	At time.Time
	// View is the latest successful response, from the node at Base. Seen is when it arrived, or
	// zero if there was none.
	View admin.ClusterView
	Base string
	Seen time.Time
	Err  error // of the last request
}

// totals are counts over all members.
type totals struct {
	ready, joining, leaving int
	agree, unresponsive     int // nodes with the same ring; nodes that did not respond
	actors                  int
	missing                 int // nodes that are not members, such as dead ones
}

func countMembers(v admin.ClusterView) (t totals) {
	t.missing = len(v.Nodes()) - len(v.Members)
	for _, m := range v.Members {
		switch m.State {
		case "ready":
			t.ready++
		case "joining":
			t.joining++
		default: // leaving, or gone in a single-node cluster
			t.leaving++
		}
		if m.ActiveActors == nil {
			t.unresponsive++
		} else {
			t.actors += *m.ActiveActors
		}
		if ringAgreement(v, m) == "same" {
			t.agree++
		}
	}
	return t
}

// line returns the snapshot as one line, for logs and pipes.
func (s snapshot) line() string {
	at := s.At.UTC().Format(time.RFC3339)
	if s.Err != nil {
		return at + " error=" + sanitize(strconv.Quote(s.Err.Error()))
	}
	t := countMembers(s.View)
	var b strings.Builder
	fmt.Fprintf(&b, "%s from=%s members=%d ready=%d joining=%d leaving=%d unresponsive=%d actors=%d ring=%s agree=%d",
		at, s.View.Node, len(s.View.Members), t.ready, t.joining, t.leaving, t.unresponsive, t.actors, formatRingVersion(s.View.Ring.Version), t.agree)
	for _, m := range s.View.Nodes() {
		fmt.Fprintf(&b, " %s=%s/%s/%s/%d", m.Name, m.State, strings.ReplaceAll(healthIn(s.View, m), " ", "-"), formatOptional(m.ActiveActors), m.Partitions)
	}
	return sanitize(b.String())
}

// writeJSON writes the snapshot as one line of JSON.
func (s snapshot) writeJSON(w io.Writer) error {
	out := struct {
		At      time.Time          `json:"at"`
		Error   string             `json:"error,omitempty"`
		Cluster *admin.ClusterView `json:"cluster"`
	}{At: s.At.UTC()}
	if s.Err != nil {
		out.Error = s.Err.Error()
	} else {
		out.Cluster = &s.View
	}
	return newJSONEncoder(w).Encode(out)
}

// barWidth is the width of the longest bar, in characters.
const barWidth = 12

// frame returns the snapshot as lines for a screen of the given size. If not all members fit, those
// with problems come first.
func (s snapshot) frame(width, height int, colors bool) []string {
	p := page{width: width, colors: colors}
	t := countMembers(s.View)
	p.line(bold("catbird  "), plain(fmt.Sprintf("%s: ", status.Count(len(s.View.Members), "member"))), plain(formatStates(t)))
	p.line(plain(fmt.Sprintf("ring %s of %d partitions, agreed by %d of %d; %s", formatRingVersion(s.View.Ring.Version),
		s.View.Ring.Partitions, t.agree, len(s.View.Members), status.Count(t.actors, "active actor"))))
	p.line()
	footerLines := 2
	if s.Err != nil {
		footerLines++
	}
	rows := s.rows(height - len(p.lines) - footerLines)
	for _, row := range grid(rows) {
		p.line(row...)
	}
	if hidden := len(s.View.Nodes()) + 1 - len(rows); hidden > 0 {
		p.line(faint(fmt.Sprintf("… and %d more", hidden)))
	}
	p.line()
	p.line(faint(fmt.Sprintf("from %s at %s, %s    q: quit", s.View.Node, s.Base, s.At.Format(time.TimeOnly))))
	if s.Err != nil {
		p.line(red(fmt.Sprintf("last response at %s; now: %v", s.Seen.Format(time.TimeOnly), s.Err)))
	}
	return p.lines[:min(len(p.lines), height)]
}

func formatStates(t totals) string {
	parts := []string{fmt.Sprintf("%d ready", t.ready)}
	for _, s := range []struct {
		n    int
		name string
	}{{t.joining, "joining"}, {t.leaving, "leaving"}, {t.unresponsive, "not responding"}, {t.missing, "missing"}} {
		if s.n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", s.n, s.name))
		}
	}
	return strings.Join(parts, ", ")
}

// rows returns a header and as many members as fit into limit lines, together with the line that
// counts the rest.
func (s snapshot) rows(limit int) [][]span {
	members := s.View.Nodes()
	largest := 1
	for _, m := range members {
		largest = max(largest, m.Partitions)
	}
	if len(members)+1 > limit {
		slices.SortStableFunc(members, func(a, b admin.Member) int { return severity(b) - severity(a) })
		members = members[:min(len(members), max(0, limit-2))]
	}
	var header []span
	for _, title := range [...]string{"NODE", "STATE", "HEALTH", "ACTORS", "PARTITIONS", "", "FLAG", "VERSION", "ADDRESS"} {
		header = append(header, bold(title))
	}
	rows := [][]span{header}
	for _, m := range members {
		name := m.Name
		if name == s.View.Node {
			name += " *"
		}
		rows = append(rows, []span{
			plain(name), stateSpan(m), healthSpan(healthIn(s.View, m)), plain(formatOptional(m.ActiveActors)), plain(strconv.Itoa(m.Partitions)), faint(bar(m.Partitions, largest)),
			plain(formatRollout(m)), plain(m.Version), plain(m.Address),
		})
	}
	return rows
}

// bar returns a bar of length n/largest, with a resolution of an eighth of a character.
func bar(n, largest int) string {
	eighths := (8*barWidth*n + largest/2) / largest
	b := strings.Repeat("█", eighths/8)
	if rest := eighths % 8; rest > 0 {
		b += string([]rune("▏▎▍▌▋▊▉")[rest-1])
	}
	return b
}

// severity rates how urgently an operator needs to see a node.
func severity(m admin.Member) int {
	n := 0
	if health(m) != healthy {
		n += 2
	}
	if m.State != "ready" {
		n++
	}
	return n
}

func stateSpan(m admin.Member) span {
	if m.State == "ready" {
		return green(m.State)
	}
	return yellow(m.State)
}

func healthSpan(h string) span {
	if h != healthy {
		return red(h)
	}
	return green(healthy)
}
