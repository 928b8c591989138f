package workload

import (
	"maps"
	"slices"
	"sync"
)

// FindingKind is a kind of violation.
type FindingKind string

// The kinds of violations. They are part of the JSON report.
const (
	Lost             FindingKind = "lost"               // acknowledged but not in the log
	Duplicated       FindingKind = "duplicated"         // in the log more than once
	Misplaced        FindingKind = "misplaced"          // stored with another seq, id or conversation than acknowledged
	WrongEpoch       FindingKind = "wrong-epoch"        // stored or acknowledged with the wrong epoch
	RefusedButStored FindingKind = "refused-but-stored" // refused but in the log
	Gap              FindingKind = "gap"                // seq or epochs are not consecutive
	Altered          FindingKind = "altered"            // stored with another payload, sender or time
	Foreign          FindingKind = "foreign"            // a row that no client sent
	StaleResponse    FindingKind = "stale-answer"       // a response older than one returned before the request
	Rewritten        FindingKind = "rewritten"          // rows that changed after they were read
	WrongResponse    FindingKind = "wrong-response"     // a response that contradicts the requests of a recorded group
	WrongUnread      FindingKind = "wrong-unread"       // an unread count that differs from the log and the read marks
)

// maxFindings is how many findings are kept; all are counted.
const maxFindings = 200

// Finding is one violation.
type Finding struct {
	Kind  FindingKind `json:"kind"`
	Convo string      `json:"convo"`
	Text  string      `json:"text"`
}

// findings collects violations. It is safe for concurrent use.
type findings struct {
	mu     sync.Mutex
	list   []Finding
	counts map[FindingKind]int64
}

func newFindings() *findings { return &findings{counts: map[FindingKind]int64{}} }

func (f *findings) add(k FindingKind, convo, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counts[k]++
	if len(f.list) < maxFindings {
		f.list = append(f.list, Finding{Kind: k, Convo: convo, Text: text})
	}
}

func (f *findings) all() (map[FindingKind]int64, []Finding) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.counts), slices.Clone(f.list)
}

func (f *findings) total() int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	var n int64
	for _, c := range f.counts {
		n += c
	}
	return n
}
