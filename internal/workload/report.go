package workload

import (
	"encoding/json"
	"fmt"
	"io"
	"time"
)

// Progress is the state of a run.
type Progress struct {
	Phase   Phase
	Elapsed time.Duration // of the phase
	// Totals of the load so far.
	OK, Conflicts, Failed int64
	InFlight              int
	Late                  int64 // operations that started late, see Report
	// Rate and latencies of the operations completed since the previous Progress. Latencies are in
	// milliseconds, and 0 if no operation completed.
	PerSecond, P50, P99, Max float64
	Findings                 int64 // violations so far
	// Conversations is the total; Created and Verified count those that are done.
	Created, Verified, Conversations int
}

// Phase is a phase of a run.
type Phase string

// The phases of a run, in order.
const (
	Preparing Phase = "preparing" // creates the conversations
	Loading   Phase = "loading"
	Verifying Phase = "verifying"
	Done      Phase = "done"
)

// Report is the result of a run. Its JSON form is stable.
type Report struct {
	Tool    string    `json:"tool"` // version of the binary, set by the caller
	Run     string    `json:"run"`  // id of the run; a suffix of each conversation id
	Started time.Time `json:"started"`
	// Seconds is the time from the start of the first operation to the end of the last.
	Seconds float64 `json:"seconds"`
	// EndedEarly reports that the load was stopped before its duration had passed.
	EndedEarly bool     `json:"endedEarly"`
	Settings   Settings `json:"settings"`

	Total      OpReport   `json:"total"`
	Operations []OpReport `json:"operations"`
	Delivery   Delivery   `json:"delivery,omitzero"`
	// Late counts operations of an open loop that started more than 10 ms after they were due,
	// because all clients or this machine were busy. LatestMs is the longest such delay; it is
	// part of the latency. Skipped counts operations that were due but not started before the
	// load ended; no latency includes them.
	Late     int64   `json:"late"`
	LatestMs float64 `json:"latestMs"`
	Skipped  int64   `json:"skipped"`

	// Requests counts all attempts, Repeated the retries among them.
	Requests      int64        `json:"requests"`
	Repeated      int64        `json:"repeated"`
	Nodes         []NodeCount  `json:"nodes"`
	Errors        []ErrorCount `json:"errors"`        // of operations
	AttemptErrors []ErrorCount `json:"attemptErrors"` // of attempts, including those that a retry resolved

	IntervalSeconds float64 `json:"intervalSeconds"`
	Events          []Event `json:"events"`
	EventsDropped   int64   `json:"eventsDropped,omitempty"`

	Verification Verification `json:"verification"`
}

// OK reports whether the verification was complete and found no violation.
func (r *Report) OK() bool { return r.Verification.OK() }

// WriteJSON writes the report as JSON.
func (r *Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", " ")
	if err := e.Encode(r); err != nil {
		return fmt.Errorf("write the report as JSON: %w", err)
	}
	return nil
}

// Settings are the settings of the run.
type Settings struct {
	URLs            []string `json:"urls"`
	Conversations   int      `json:"conversations"`
	Members         int      `json:"members"`
	Mix             Mix      `json:"mix"`
	Payload         Payload  `json:"payload"`
	MessageBytes    int      `json:"messageBytes,omitempty"`
	Clients         int      `json:"clients"`
	RatePerSecond   float64  `json:"ratePerSecond"` // 0: a closed loop
	DurationSeconds float64  `json:"durationSeconds"`
	TimeoutSeconds  float64  `json:"timeoutSeconds"`
	Seed            uint64   `json:"seed"`
	Chat            bool     `json:"chat,omitempty"`
}

// Delivery is the time from the sender's request to a reader's event in a chat, in milliseconds.
type Delivery struct {
	Count int64   `json:"count"`
	P50   float64 `json:"p50Ms"`
	P99   float64 `json:"p99Ms"`
	Max   float64 `json:"maxMs"`
}

// OpReport is the measurement of one kind of operation, or of all. Latencies are in
// milliseconds and include failed operations.
type OpReport struct {
	Op        Op      `json:"operation"` // "": all
	OK        int64   `json:"ok"`
	Conflicts int64   `json:"conflicts"` // EpochMismatch: another client committed first
	Failed    int64   `json:"failed"`
	PerSecond float64 `json:"perSecond"` // successful operations only

	Mean float64 `json:"meanMs"`
	P50  float64 `json:"p50Ms"`
	P90  float64 `json:"p90Ms"`
	P95  float64 `json:"p95Ms"`
	P99  float64 `json:"p99Ms"`
	P999 float64 `json:"p999Ms"`
	Max  float64 `json:"maxMs"`

	Series []Sample `json:"series"` // one sample per interval
}

// Sample is one interval. Latencies are in milliseconds, 0 if no operation completed.
type Sample struct {
	OK        int64   `json:"ok"`
	Conflicts int64   `json:"conflicts"`
	Failed    int64   `json:"failed"`
	P50       float64 `json:"p50Ms"`
	P99       float64 `json:"p99Ms"`
	Max       float64 `json:"maxMs"`
}

// NodeCount counts the requests to one node.
type NodeCount struct {
	URL        string `json:"url"`
	Requests   int64  `json:"requests"`
	Unanswered int64  `json:"unanswered"`
}

// ErrorCount counts one kind of error of one operation.
type ErrorCount struct {
	Operation string `json:"operation"`
	ErrorName
	Count   int64  `json:"count"`
	Example string `json:"example"` // the first one, in full
}
