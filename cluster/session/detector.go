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
	asked    time.Time // when the request of that response was sent
	regular  bool      // the last renewal came one period after the one before
	extended bool      // since has been reset once after a gap in the responses
}

// nextRead returns when to read the session again. No read can show anything new before its next renewal. The
// read for that renewal comes a little earlier in each period, until it is too early and must be repeated. So a renewal is
// observed within pollInterval, as if all reads were made.
func (h heartbeat) nextRead(now time.Time, ttl time.Duration) time.Duration {
	pause := pollInterval
	if h.regular && h.address != "" { // a node without an address requests every conversation through the database
		pause = max(pause, h.asked.Add(ttl/renewalsPerTTL-pollInterval/10).Sub(now))
	}
	if left := h.since.Add(ttl).Sub(now); left > 0 {
		return min(pause, left)
	}
	return pause
}

// observe records the live sessions of a response. It returns the sessions other than ownID that
// have not been renewed for their TTL, and the time until the next read.
//
// If this node got no response for a long time, the other nodes may have been unable to renew, too.
// Then each session gets its TTL once more, so that an outage of the database does not end
// every session.
func (d *failureDetector) observe(sent, arrived time.Time, live []persistence.Session, ownID string) (stalled []persistence.Session, pause time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	seen := make(map[string]heartbeat, len(live)) // without the sessions that have ended
	gap := arrived.Sub(d.last)
	pause, overdue := slowPollInterval, false
	for _, s := range live {
		h, known := d.seen[s.ID]
		switch {
		case !known:
			h = heartbeat{counter: s.Counter, since: arrived, asked: sent, began: d.sent}
		case h.counter != s.Counter:
			regular := (sent.Sub(h.asked) - s.TTL/renewalsPerTTL).Abs() <= pollInterval
			h = heartbeat{counter: s.Counter, since: arrived, asked: sent, renewed: d.sent, regular: regular}
		case !h.extended && gap > max(s.TTL/2, 2*pollInterval):
			h.since, h.extended = arrived, true
		}
		h.node, h.address = s.Node, s.Address
		seen[s.ID] = h
		if s.ID == ownID {
			continue
		}
		age := arrived.Sub(h.since)
		pause, overdue = min(pause, h.nextRead(arrived, s.TTL)), overdue || age >= s.TTL/2
		if age >= s.TTL {
			stalled = append(stalled, s)
		}
	}
	d.seen, d.last, d.sent = seen, arrived, sent
	if len(live) > manySessions && !overdue {
		return stalled, slowPollInterval
	}
	return stalled, pause
}

// renewedSince reports whether a session was certainly renewed after since.
func (d *failureDetector) renewedSince(session string, since time.Time) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.seen[session].renewed.After(since)
}
