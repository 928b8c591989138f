package workload

import (
	"maps"
	"slices"
	"sync"
)

// Kind is a kind of violation.
type Kind string

// The kinds of violations. They are part of the JSON report.
const (
	Lost             Kind = "lost"               // acknowledged but not in the log
	Duplicated       Kind = "duplicated"         // in the log more than once
	Misplaced        Kind = "misplaced"          // stored with another seq, id or conversation than acknowledged
	WrongEpoch       Kind = "wrong-epoch"        // stored or acknowledged with the wrong epoch
	RefusedButStored Kind = "refused-but-stored" // refused but in the log
	Gap              Kind = "gap"                // seq or epochs are not consecutive
	Altered          Kind = "altered"            // stored with another payload, sender or time
	Foreign          Kind = "foreign"            // a row that no client sent
	StaleResponse    Kind = "stale-answer"       // a response older than one returned before the request
	Rewritten        Kind = "rewritten"          // rows that changed after they were read
	WrongResponse    Kind = "wrong-response"     // a response that contradicts the requests of a recorded group
	WrongUnread      Kind = "wrong-unread"       // an unread count that differs from the log
)

// maxFindings is how many findings are kept; all are counted.
const maxFindings = 200

// Finding is one violation.
type Finding struct {
	Kind  Kind   `json:"kind"`
	Convo string `json:"convo"`
	Text  string `json:"text"`
}

// findings collects violations. It is safe for concurrent use.
type findings struct {
	mu     sync.Mutex
	list   []Finding
	counts map[Kind]int64
}

func newFindings() *findings { return &findings{counts: map[Kind]int64{}} }

func (f *findings) add(k Kind, convo, text string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.counts[k]++
	if len(f.list) < maxFindings {
		f.list = append(f.list, Finding{Kind: k, Convo: convo, Text: text})
	}
}

func (f *findings) all() (map[Kind]int64, []Finding) {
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
