package actor

import "time"

const (
	// fullBatch is the number of rows from which a transaction's fixed cost is a minor part of its total.
	fullBatch = 20
	// A worker waits at most maxPaceCalls times as long as a call takes, and at most maxPace.
	maxPaceCalls = 4
	maxPace      = 20 * time.Millisecond
	// minArrivals is the average number of rows that must arrive during a call before a worker waits.
	// Below it, the database is idle most of the time, and waiting would only add latency.
	minArrivals = 2
	// minGoal is the smallest batch that is worth a wait. With fewer clients, a wait only keeps the
	// database from working on some requests while the clients prepare others.
	minGoal = 10
)

// pacer decides how long a worker waits for more rows before it starts the next call.
//
// A transaction costs PostgreSQL as much as a dozen rows. The more nodes share a load, the fewer rows
// arrive at each during one transaction, so without waiting every additional node would make each
// message more expensive. A pacer waits only under sustained load, never for a single row, and only
// for as many rows as recent waits have yielded: clients that wait for their responses send no more.
type pacer struct {
	arrivals float64       // the average number of rows that were queued when a call ended
	call     time.Duration // the average duration of a call
	goal     float64       // the number of rows worth waiting for
}

// observe records a call that took d, after which queued rows were waiting.
func (p *pacer) observe(d time.Duration, queued int) {
	p.arrivals += (float64(min(queued, fullBatch)) - p.arrivals) / 8
	p.call += (min(d, maxPace) - p.call) / 8
}

// plan returns the number of rows to wait for, and for how long. It returns 0 rows if the worker
// must not wait.
func (p *pacer) plan(queued int) (rows int, limit time.Duration) {
	if p.goal == 0 {
		p.goal = fullBatch
	}
	if queued < 2 || p.arrivals < minArrivals {
		return 0, 0
	}
	if queued >= int(p.goal) || p.goal < minGoal {
		p.adapt(queued, true)
		return 0, 0
	}
	return int(p.goal), min(maxPaceCalls*p.call, maxPace)
}

// adapt records that a wait has ended with queued rows. The goal falls quickly and rises slowly,
// because a wait that runs out costs more than a batch that is a little small.
func (p *pacer) adapt(queued int, reached bool) {
	if reached {
		p.goal = min(p.goal+1.0/16, fullBatch)
	} else {
		p.goal = max((p.goal+float64(queued))/2-1, 0.5)
	}
}
