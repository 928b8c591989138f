package session

import (
	"sync"
	"time"

	"catbird/persistence"
)

// failureDetector finds sessions that are no longer renewed. Each renewal increments the
// session's counter in the database.
type failureDetector struct {
	mu   sync.Mutex
	seen map[string]heartbeat // by session
	last time.Time            // when the newest response arrived
	sent time.Time            // when its request was sent
}

// heartbeat is the last observed state of one session.
type heartbeat struct {
	node     string
	address  string
	counter  int64
	began    time.Time // the session began after this time; zero: before the first response
	since    time.Time // arrival of the first response with this counter
	renewed  time.Time // the session was renewed after this time; zero: never observed
	extended bool      // since has been reset once after a gap in the responses
}

// observe records the live sessions of a response. It returns the sessions other than ownID that
// have not been renewed for their TTL, and whether any has not been renewed for half its TTL.
//
// If this node got no response for a long time, the other nodes may have been unable to renew, too.
// Then each session gets its TTL once more, so that an outage of the database does not end
// every session.
func (d *failureDetector) observe(sent, arrived time.Time, live []persistence.Session, ownID string) (stalled []persistence.Session, overdue bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	seen := make(map[string]heartbeat, len(live)) // without the sessions that have ended
	gap := arrived.Sub(d.last)
	for _, s := range live {
		h, known := d.seen[s.ID]
		switch {
		case !known:
			h = heartbeat{counter: s.Counter, since: arrived, began: d.sent}
		case h.counter != s.Counter:
			h = heartbeat{counter: s.Counter, since: arrived, renewed: d.sent}
		case !h.extended && gap > max(s.TTL/2, 2*pollInterval):
			h.since, h.extended = arrived, true
		}
		h.node, h.address = s.Node, s.Address
		seen[s.ID] = h
		if s.ID == ownID {
			continue
		}
		age := arrived.Sub(h.since)
		overdue = overdue || age >= s.TTL/2
		if age >= s.TTL {
			stalled = append(stalled, s)
		}
	}
	d.seen, d.last, d.sent = seen, arrived, sent
	return stalled, overdue
}

// renewedSince reports whether a session was certainly renewed after since.
func (d *failureDetector) renewedSince(session string, since time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seen[session].renewed.After(since)
}
