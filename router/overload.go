package router

import (
	"sync"
	"time"

	"catbird/conversation"
)

const (
	// backlogLimit is the wait for a database connection from which a node refuses new work.
	backlogLimit = 100 * time.Millisecond
	// hardBacklogLimit is the wait from which it refuses every request.
	hardBacklogLimit = 750 * time.Millisecond
	// burstTolerance is how long a backlog may last before that. It ends after calmPeriod below backlogLimit.
	burstTolerance = 500 * time.Millisecond
	calmPeriod     = time.Second
)

var errBacklog = conversation.NewError(conversation.Overloaded, "too many requests are waiting for the database")

// overload refuses requests on arrival while the database has a lasting backlog, so they have changed nothing. A request
// that waits for a handoff or a takeover waits for no connection, and is not part of the backlog.
type overload struct {
	mu          sync.Mutex
	first, last time.Time // when the current backlog was observed
}

// check returns Overloaded if a request that arrives now must be refused.
func (o *overload) check(e *endpoint, now time.Time, backlog time.Duration) error {
	if backlog < backlogLimit {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.last) > calmPeriod {
		o.first = now
	}
	o.last = now
	if now.Sub(o.first) >= burstTolerance && (e.startsWork() || backlog >= hardBacklogLimit) {
		return errBacklog
	}
	return nil
}

// startsWork reports whether other requests follow from this one: an app opens, or members fetch a message. Refusing
// those instead would waste the work that is already done.
func (e *endpoint) startsWork() bool { return e.name == "createSession" || e.name == "sendMessage" }
