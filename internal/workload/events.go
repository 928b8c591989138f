package workload

import (
	"fmt"
	"slices"
	"sync"
	"time"

	catbird "catbird/clients/go"
)

// maxEvents is how many events a run keeps; further ones are only counted.
const maxEvents = 1000

// Event is something that happened during the load. Reports show events to explain the
// latencies.
type Event struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`
	// Detected is true for events from the engine, false for those from the user.
	Detected bool `json:"noted,omitempty"`
}

// eventLog keeps events. It is safe for concurrent use.
type eventLog struct {
	mu      sync.Mutex
	events  []Event
	dropped int64
}

func (l *eventLog) add(e Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.events) >= maxEvents {
		l.dropped++
		return
	}
	l.events = append(l.events, e)
}

// list returns the events, sorted by time.
func (l *eventLog) list() []Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := slices.Clone(l.events)
	slices.SortStableFunc(out, func(a, b Event) int { return a.Time.Compare(b.Time) })
	return out
}

// unreachableAfter is how many consecutive attempts without a response make a node
// unreachable.
const unreachableAfter = 3

// reachability adds an event when a node becomes unreachable, and when it responds again.
type reachability struct {
	events *eventLog

	mu    sync.Mutex
	nodes map[string]*nodeState
}

type nodeState struct {
	failures    int       // consecutive attempts without a response
	since       time.Time // start of the first of them
	unreachable bool
}

func newReachability(events *eventLog) *reachability {
	return &reachability{events: events, nodes: map[string]*nodeState{}}
}

// observe records an attempt of a request.
func (r *reachability) observe(o catbird.Observation) {
	now := time.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	n := r.nodes[o.Node]
	if n == nil {
		n = &nodeState{}
		r.nodes[o.Node] = n
	}
	if o.Status != 0 {
		if n.unreachable {
			r.events.add(Event{Time: now, Detected: true, Text: fmt.Sprintf("%s responds again after %.1f s", o.Node, now.Sub(n.since).Seconds())})
		}
		*n = nodeState{}
		return
	}
	if n.failures++; n.failures == 1 {
		n.since = now.Add(-o.Duration)
	}
	if n.failures >= unreachableAfter && !n.unreachable {
		n.unreachable = true
		r.events.add(Event{Time: n.since, Detected: true, Text: fmt.Sprintf("%s is unreachable: %s", o.Node, ErrorNameOf(o.Err).Name)})
	}
}
