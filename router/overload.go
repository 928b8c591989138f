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
	// classHint has the requests that no user waits for: typing indicators, and those that show a notification.
	classHint class = iota
	// classOpening has the requests that lead to further ones. Refusing the later requests would waste finished work.
	classOpening
	classOrdinary
	// classSend has sendMessage, and the queries that a device needs before it can send.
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
	"commit": classRemoval, // the handler treats a mere key update as classOrdinary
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
	// A node is under pressure once the wait for a database connection or a CPU exceeds backlogLimit. With each doubling
	// of the wait, it refuses one more class.
	backlogLimit = 50 * time.Millisecond
	// The wait for a CPU is multiplied by cpuWeight, because each request waits for a CPU several times.
	cpuWeight = 4
	// A node is under pressure once more than crowdedShare of MaxInFlight is in use. The rest is reserved for classSend
	// and above.
	crowdedShare = .75
	// burstTolerance is how long pressure may last before a node refuses anything. That time starts again after a
	// calmPeriod without pressure.
	burstTolerance = 500 * time.Millisecond
	calmPeriod     = time.Second
)

// pressureOf returns how many classes a node must refuse: 1.25 means all of the first class and a quarter of the
// second. It uses only current values, so refusals stop as soon as the queues are short. inFlight is a share of the
// limit.
func pressureOf(backlog time.Duration, inFlight float64) float64 {
	crowding := float64(classSend) * (min(inFlight, 1) - crowdedShare) / (1 - crowdedShare)
	return max(0, crowding, math.Log2(float64(backlog)/float64(backlogLimit)))
}

var errOverload = conversation.NewError(conversation.Overloaded, "this node is overloaded")

// overload decides which requests a node refuses while the pressure lasts.
type overload struct {
	mu          sync.Mutex
	first, last time.Time // when the current pressure was first and last observed
	// Each request adds the share of its class that is admitted. Admitting a request takes a credit of 1.
	credit [classes]float64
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

// shed returns Overloaded if a request of this class must be refused. Call it before the request changes anything.
// Requests that wait for a handoff or a takeover do not wait for a database connection, so they add no backlog.
func (rt *Router) shed(c class) error {
	inFlight := float64(rt.inFlight.requests.Load()) / float64(rt.inFlight.maxRequests)
	backlog := max(rt.config.Store.Backlog(), cpuWeight*rt.config.CPUBacklog())
	if !rt.overload.admits(c, rt.config.Clock(), pressureOf(backlog, inFlight)) {
		return errOverload
	}
	return nil
}
