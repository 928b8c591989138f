package main

import (
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"catbird/internal/workload"
)

// progressInterval is how often a line is written if the output is not a terminal.
const progressInterval = 5 * time.Second

// loadProgress shows the progress of a load test. In a terminal it redraws one line; otherwise it
// prints a line periodically. It is safe for concurrent use.
type loadProgress struct {
	out   io.Writer
	quiet bool
	width func() int // terminal width, or 0 if out is not a terminal

	mu    sync.Mutex
	drawn bool // the line is on the terminal
	phase workload.Phase
	last  time.Time // when the last line was printed, if out is not a terminal
}

func newLoadProgress(out io.Writer, quiet bool) *loadProgress {
	p := &loadProgress{out: out, quiet: quiet, width: func() int { return 0 }}
	if f, ok := out.(*os.File); ok && term.IsTerminal(int(f.Fd())) && os.Getenv("TERM") != "dumb" {
		p.width = func() int {
			width, _, err := term.GetSize(int(f.Fd()))
			if err != nil || width <= 0 {
				return 80
			}
			return width
		}
	}
	return p
}

// show prints or redraws the progress line. It ignores write errors.
func (p *loadProgress) show(s workload.Progress) {
	if p.quiet || s.Phase == workload.Done {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	text := progressLine(s)
	if width := p.width(); width > 0 {
		if r := []rune(text); len(r) >= width { // some terminals wrap at the last column
			text = string(r[:width-1])
		}
		fmt.Fprintf(p.out, "\r%s\x1b[K", text)
		p.drawn = true
		return
	}
	if now := time.Now(); s.Phase != p.phase || now.Sub(p.last) >= progressInterval {
		p.phase, p.last = s.Phase, now
		fmt.Fprintln(p.out, text)
	}
}

// printLine prints a line that the progress line does not overwrite.
func (p *loadProgress) printLine(format string, args ...any) {
	p.clear()
	p.mu.Lock()
	defer p.mu.Unlock()
	fmt.Fprintf(p.out, format+"\n", args...)
}

// clear removes the progress line from the terminal.
func (p *loadProgress) clear() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.drawn {
		fmt.Fprint(p.out, "\r\x1b[K")
		p.drawn = false
	}
}

func progressLine(s workload.Progress) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s %.0fs", s.Phase, s.Elapsed.Seconds())
	switch s.Phase {
	case workload.Preparing:
		fmt.Fprintf(&b, "  %d of %d conversations created", s.Created, s.Conversations)
	case workload.Loading:
		fmt.Fprintf(&b, "  %.0f/s  p50 %s  p99 %s  max %s  ok %d", s.PerSecond,
			workload.FormatLatency(s.P50), workload.FormatLatency(s.P99), workload.FormatLatency(s.Max), s.OK)
		for _, n := range []struct {
			name  string
			count int64
		}{{"conflicts", s.Conflicts}, {"failed", s.Failed}, {"late", s.Late}} {
			if n.count > 0 {
				fmt.Fprintf(&b, "  %s %d", n.name, n.count)
			}
		}
		fmt.Fprintf(&b, "  in flight %d", s.InFlight)
	case workload.Verifying:
		fmt.Fprintf(&b, "  %d of %d conversations verified", s.Verified, s.Conversations)
	}
	if s.Findings > 0 {
		fmt.Fprintf(&b, "  VIOLATIONS %d", s.Findings)
	}
	return b.String()
}
