package router

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"catbird/conversation"
)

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

// connects reports whether every client calls this endpoint when it connects.
func (e *endpoint) connects() bool {
	return e.name == "subscribeEvents" || e.name == "getUpdates" || e.name == "getConvos" || e.name == "getDevices" || e.name == "getDeviceState"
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
	if !r.endpoint.connects() {
		return r.endpoint.serve(rt, r)
	}
	end, err := rt.connects.await(r.ctx)
	if err != nil {
		return nil, err
	}
	defer end()
	return r.endpoint.serve(rt, r)
}
