package router

import (
	"math"
	"strings"
	"sync"
	"time"

	"catbird/conversation"
)

// class is the rank of a request under overload. A node refuses all of one class before it refuses any of the next.
type class int

const (
	// classHint is what nobody waits for: typing indicators, and the requests of a worker that shows a notification.
	classHint class = iota
	// classOpening starts further work. Refusing that work instead would waste what is already done.
	classOpening
	classOrdinary
	// classSend also has the queries that a device needs before it can send.
	classSend
	classRemoval
	classes
)

// classByName has the endpoints that are not of classOrdinary.
var classByName = map[string]class{
	"sendEphemeral": classHint, "getOutdated": classHint,

	"createSession": classOpening, "subscribeEvents": classOpening, "getUpdates": classOpening,
	"createUpload": classOpening, "getBackups": classOpening,

	"sendMessage": classSend, "getMessages": classSend, "getMembers": classSend, "getCommits": classSend, "getEpoch": classSend,

	"leaveConvo": classRemoval, "removeDevice": classRemoval, "blockAccount": classRemoval, "deleteLink": classRemoval,
	"deleteMessages": classRemoval, "deleteSession": classRemoval, "deleteAccount": classRemoval,
	"commit": classRemoval, // until its body shows a mere key update
}

// class returns the class of a request whose body has not been read.
func (r *request) class() class {
	if r.endpoint.name == "getMessages" && strings.Contains(r.http.URL.RawQuery, "withConvo=true") {
		return classHint
	}
	if c, ok := classByName[r.endpoint.name]; ok {
		return c
	}
	return classOrdinary
}

const (
	// backlogLimit is the wait for a database connection from which a node is under pressure. Each doubling of the wait
	// costs one class.
	backlogLimit = 50 * time.Millisecond
	// crowdedShare is the share of MaxInFlight from which a node is under pressure. The rest is kept for classSend.
	crowdedShare = .75
	// burstTolerance is how long pressure may last before a node refuses anything. It ends after calmPeriod without any.
	burstTolerance = 500 * time.Millisecond
	calmPeriod     = time.Second
)

// pressureOf returns how many classes a node must refuse. At 1.25, that is all of the first and a quarter of the second.
// It depends only on the present, so refusals end with the queues. inFlight is a share of the limit.
func pressureOf(backlog time.Duration, inFlight float64) float64 {
	crowding := float64(classSend) * (min(inFlight, 1) - crowdedShare) / (1 - crowdedShare)
	return max(0, crowding, math.Log2(float64(backlog)/float64(backlogLimit)))
}

var errOverload = conversation.NewError(conversation.Overloaded, "this node is overloaded")

// overload decides which requests a node refuses while the pressure lasts.
type overload struct {
	mu          sync.Mutex
	first, last time.Time        // when the current pressure was observed
	credit      [classes]float64 // each request adds its class's share, and an admitted one takes 1
}

func (o *overload) admits(c class, now time.Time, pressure float64) bool {
	if pressure == 0 {
		return true
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if now.Sub(o.last) > calmPeriod {
		o.first = now
	}
	if o.last = now; now.Sub(o.first) < burstTolerance {
		return true
	}
	if o.credit[c] += min(max(float64(c)+1-pressure, 0), 1); o.credit[c] < 1 {
		return false
	}
	o.credit[c]--
	return true
}

// shed returns Overloaded if a request of this class must be refused. The request must not have changed anything. One that
// waits for a handoff or a takeover waits for no connection, and is not part of the backlog.
func (rt *Router) shed(c class) error {
	inFlight := float64(rt.inFlight.requests.Load()) / float64(rt.inFlight.maxRequests)
	if pressure := pressureOf(rt.config.Store.Backlog(), inFlight); !rt.overload.admits(c, rt.config.Clock(), pressure) {
		return errOverload
	}
	return nil
}
