// Package status checks what the users of a service need, and sends the problems to its operator.
//
// [Checker.Run] asks a node for its state, uses its public address as a client would, and looks at the backups and
// the jobs of this machine. [Notifier] sends each problem once, and once more when it has ended. A check
// that could not run has no finding, so its problems neither begin nor end.
package status

import (
	"fmt"
	"slices"
	"time"
)

// State is the result of a check.
type State string

// The states of a finding.
const (
	OK      State = "ok"
	Note    State = "note" // worth knowing, but it may be intended
	Problem State = "problem"
)

// Finding is one result of a check. Some checks can have several.
type Finding struct {
	Check string `json:"check"`
	State State  `json:"state"`
	// Text says what was found, and Advice what to do.
	Text   string `json:"text"`
	Advice string `json:"advice,omitempty"`

	// topic distinguishes the problems of one check.
	topic string
	// latest is the time of the newest item in a problem. A later one is news.
	latest time.Time
	// routine marks a problem that is work for the operator, but no fault of the service.
	routine bool
}

func ok(check, format string, args ...any) Finding {
	return Finding{Check: check, State: OK, Text: fmt.Sprintf(format, args...)}
}

func note(check, format string, args ...any) Finding {
	return Finding{Check: check, State: Note, Text: fmt.Sprintf(format, args...)}
}

func problem(check, format string, args ...any) Finding {
	return Finding{Check: check, State: Problem, Text: fmt.Sprintf(format, args...)}
}

func (f Finding) advise(format string, args ...any) Finding {
	f.Advice = fmt.Sprintf(format, args...)
	return f
}

// Report is the result of all checks.
type Report struct {
	Findings []Finding `json:"findings"`
}

func (r *Report) add(findings ...Finding) { r.Findings = append(r.Findings, findings...) }

// Problems returns the findings that need the operator.
func (r *Report) Problems() []Finding {
	return slices.DeleteFunc(slices.Clone(r.Findings), func(f Finding) bool { return f.State != Problem })
}

// Count returns a phrase such as "1 day" or "2 days".
func Count(n int, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprintf("%d %s", n, noun)
}

// span returns a duration in its largest unit that gives at least two.
func span(d time.Duration) string {
	switch hours := int(d.Hours()); {
	case hours >= 48:
		return Count(hours/24, "day")
	case hours >= 2:
		return Count(hours, "hour")
	default:
		return Count(max(int(d.Minutes()), 1), "minute")
	}
}
