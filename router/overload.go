package router

import (
	"context"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"catbird/conversation"
	"catbird/internal/stage"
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

// class returns the class of a request whose body has not been read.
func (r *request) class() class {
	if r.endpoint.has(hintWithConvo) && strings.Contains(r.http.URL.RawQuery, "withConvo=true") {
		return classHint
	}
	return r.endpoint.class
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
	backlog := max(rt.config.Store.Backlog(), rt.inFlight.waiting.Age(), cpuWeight*rt.config.CPUBacklog())
	if !rt.overload.admits(c, rt.config.Clock(), pressureOf(backlog, inFlight)) {
		return errOverload
	}
	return nil
}

const (
	// connectTurns is how many requests of connecting clients run at a time. So few cannot cause a database backlog.
	connectTurns = 32
	// turnTime is how long a request keeps its turn, so that slow ones do not block the others.
	turnTime = time.Second
	// A request that would probably wait longer than maxExpectedWait is refused as it arrives.
	maxExpectedWait = time.Second
	// maxTurnWait is well below the time after which clients give up a silent connection.
	maxTurnWait = 5 * time.Second
)

var errConnecting = conversation.NewError(conversation.Overloaded, "too many clients are connecting")

// connects queues the requests with which a client connects and catches up. When a node fails, thousands of them arrive
// together. Without a queue, they would fill the limit on requests in flight and cause a backlog at the database, and
// the node would refuse messages.
type connects struct {
	turns      chan struct{} // one element for each turn in use
	waiting    atomic.Int64
	maxWaiting int64
	meanTurn   atomic.Int64 // a moving average of how long a turn lasts, in nanoseconds
}

// newConnects returns a queue whose waiting requests use at most half of maxInFlight.
func newConnects(maxInFlight int) *connects {
	return &connects{turns: make(chan struct{}, connectTurns), maxWaiting: int64(maxInFlight / 2)}
}

// await waits for a turn, and returns the function that ends it. It returns Overloaded if the queue is too long.
func (c *connects) await(ctx context.Context) (end func(), err error) {
	select {
	case c.turns <- struct{}{}:
	default:
		if err := c.queue(ctx); err != nil {
			return nil, err
		}
	}
	start := time.Now()
	free := sync.OnceFunc(func() {
		c.meanTurn.Add((int64(time.Since(start)) - c.meanTurn.Load()) / connectTurns)
		<-c.turns
	})
	timer := time.AfterFunc(turnTime, free)
	return func() {
		timer.Stop()
		free()
	}, nil
}

func (c *connects) queue(ctx context.Context) error {
	defer c.waiting.Add(-1)
	if place := c.waiting.Add(1); place > c.maxWaiting || time.Duration(place*c.meanTurn.Load()/connectTurns) > maxExpectedWait {
		return errConnecting
	}
	select {
	case c.turns <- struct{}{}:
		return nil
	case <-time.After(maxTurnWait):
		return errConnecting
	case <-ctx.Done():
		return ctx.Err()
	}
}

// serveInTurn calls the request's endpoint. A turn ends before the response is written, which a client can delay.
func (rt *Router) serveInTurn(r *request) (output any, err error) {
	if !r.endpoint.has(queued) {
		return r.endpoint.serve(rt, r)
	}
	r.tracing.stages.Enter(stage.Turn)
	end, err := rt.connects.await(r.ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	return r.endpoint.serve(rt, r)
}
