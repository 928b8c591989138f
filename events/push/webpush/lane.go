package webpush

import (
	"sync"
	"time"
)

const (
	// hostSlots allows 5,000 requests a second to a service that is 100 ms away.
	hostSlots = 512
	// totalSlots bounds the open requests of first attempts, and retrySlots those of retries. One host gets an eighth
	// of each limit.
	totalSlots = 8 * hostSlots
	retrySlots = 1024
	// encryptingPerCPU limits the pushes that compete with requests for a CPU. Pushes come in batches of hundreds, and
	// requests would otherwise wait until a whole batch is encrypted.
	encryptingPerCPU = 8
	// workerPatience is how long a goroutine waits for another request. Growing the stack of a new one for the
	// encryption and the transport is expensive.
	workerPatience = 10 * time.Second
)

// lane limits concurrent requests, in total and for each host. The hosts take turns, and each one's requests start
// in order. A request has no goroutine while it waits.
type lane struct {
	total, perHost int
	running        *sync.WaitGroup
	stopping       <-chan struct{} // ends the idle goroutines
	idle           chan job        // the idle goroutines receive from it

	mu    sync.Mutex
	open  int
	hosts map[string]*host // the hosts with open or waiting requests
	turns []*host          // the hosts with a waiting request and a free slot
}

type host struct {
	name    string
	open    int
	waiting []func()
	hasTurn bool
}

// job is a request that has a slot of its host.
type job struct {
	host    *host
	request func()
}

func newLane(total int, running *sync.WaitGroup, stopping <-chan struct{}) *lane {
	return &lane{
		total: total, perHost: total * hostSlots / totalSlots, running: running, stopping: stopping, idle: make(chan job), hosts: map[string]*host{},
	}
}

// run calls request in a goroutine as soon as there is a slot. It does not block.
func (l *lane) run(name string, request func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.hosts[name]
	if h == nil {
		h = &host{name: name}
		l.hosts[name] = h
	}
	h.waiting = append(h.waiting, request)
	l.giveTurnLocked(h)
	l.startLocked()
}

func (l *lane) giveTurnLocked(h *host) {
	if !h.hasTurn && len(h.waiting) > 0 && h.open < l.perHost {
		h.hasTurn, l.turns = true, append(l.turns, h)
	}
}

func (l *lane) startLocked() {
	for l.open < l.total && len(l.turns) > 0 {
		h := l.turns[0]
		request := h.waiting[0]
		l.turns[0], h.waiting[0] = nil, nil
		l.turns, h.waiting, h.hasTurn = l.turns[1:], h.waiting[1:], false
		l.open++
		h.open++
		l.giveTurnLocked(h)
		select {
		case l.idle <- job{h, request}:
		default:
			l.running.Go(func() { l.work(job{h, request}) })
		}
	}
}

// work runs j, and further jobs until it is idle for workerPatience.
func (l *lane) work(j job) {
	for patience := time.NewTimer(workerPatience); ; {
		j.request()
		l.release(j.host)
		patience.Reset(workerPatience)
		select {
		case j = <-l.idle:
		case <-patience.C:
			return
		case <-l.stopping:
			return
		}
	}
}

func (l *lane) release(h *host) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open--
	if h.open--; h.open == 0 && len(h.waiting) == 0 {
		delete(l.hosts, h.name)
	}
	l.giveTurnLocked(h)
	l.startLocked()
}
