package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"catbird/internal/workload"
)

const (
	// The scenario starts after this share of the first group's replay, and the
	// replays wait for its end before their last steps.
	startAt, waitAt = 0.25, 0.9
	// stepPause slows the first group's replay down during the scenario. The other
	// replays wait for it, for replayTimeout at most.
	stepPause     = 30 * time.Millisecond
	replayTimeout = 5 * time.Second
	// ownersTimeout is how long it may take until nodes own what they should.
	ownersTimeout = 15 * time.Second

	// Clients retry for longer than it takes to replace a node that was killed.
	clientAttempts       = 30
	clientAttemptTimeout = 15 * time.Second
)

// scenario stops one node and kills another while clients use the cluster, and
// measures what the clients notice.
type scenario struct {
	cluster *cluster
	// replays are the ids of the conversations that are replayed meanwhile. The owner
	// of the first is stopped and that of the second killed.
	replays   []string
	printLine func(line string) // may be called from any goroutine

	meter       meter
	subscribers subscribers
	load        *workload.Engine
	failed      atomic.Int64 // operations that failed despite all retries
	lastError   atomic.Pointer[error]

	begin     chan struct{}
	beginOnce sync.Once
	done      chan struct{} // closed when run has ended

	mu       sync.Mutex
	progress float64       // share of the first group's replay that is complete
	advanced chan struct{} // closed and replaced when progress changes
}

// event is what happened to one node.
type event struct {
	What string // "stopped" or "killed"
	Node string
	// Owned is the number of conversations that the node owned. NewOwners counts how
	// many of them each other node owned after Took, when all were served again.
	Owned     int
	NewOwners map[string]int
	Took      time.Duration
	// Back is how long the node took to start and to own its share again: Regained of
	// Share conversations.
	Back            time.Duration
	Regained, Share int
	// Requests counts the attempts of all clients during the event, Retried those that
	// had to be repeated, and Failed the operations that failed despite all retries.
	Requests, Retried, Failed int64
	Slowest                   time.Duration
	Live                      deliveries
	Example                   error // of a request that was retried, nil for none
}

// newScenario creates the conversations of the simulated clients.
func newScenario(ctx context.Context, c *cluster, replays []string, printLine func(string)) (*scenario, error) {
	s := &scenario{cluster: c, replays: replays, printLine: printLine, begin: make(chan struct{}), done: make(chan struct{}), advanced: make(chan struct{})}
	var err error
	s.load, err = workload.New(workload.Config{
		BaseURLs: []string{"http://cluster"}, HTTP: c.httpClient(), Token: c.token(),
		Attempts: clientAttempts, AttemptTimeout: clientAttemptTimeout, Timeout: time.Minute,
		Conversations: 30, Members: 3, MessageBytes: 256, Clients: 3, ThinkTime: 15 * time.Millisecond, Duration: workload.MaxDuration,
		Observe: s.observe, ObserveAttempt: s.meter.observe,
	})
	if err != nil {
		return nil, err
	}
	if err := s.load.Prepare(ctx); err != nil {
		return nil, err
	}
	printLine(fmt.Sprintf("simulated clients use %s all the time", conversations(len(s.load.Groups()))))
	return s, nil
}

func (s *scenario) observe(o workload.Operation) {
	if o.Failed() {
		s.failed.Add(1)
		s.lastError.Store(&o.Err)
	}
}

// start lets run begin.
func (s *scenario) start() { s.beginOnce.Do(func() { close(s.begin) }) }

// beforeStep is called before each step of a replay. It blocks so that the scenario
// happens in the middle of the replays.
func (s *scenario) beforeStep(ctx context.Context, convo string, step, total int) error {
	share := float64(step) / float64(total)
	if convo != s.replays[0] {
		return s.follow(ctx, share)
	}
	s.mu.Lock()
	s.progress = share
	close(s.advanced)
	s.advanced = make(chan struct{})
	s.mu.Unlock()
	if share < startAt {
		return nil
	}
	s.start()
	var pause <-chan time.Time // nil: until the scenario ends
	if share < waitAt {
		timer := time.NewTimer(stepPause)
		defer timer.Stop()
		pause = timer.C
	}
	select {
	case <-pause:
	case <-s.done:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}

// follow waits until the replay of the first group has reached share.
func (s *scenario) follow(ctx context.Context, share float64) error {
	timeout := time.NewTimer(replayTimeout)
	defer timeout.Stop()
	for {
		s.mu.Lock()
		progress, advanced := s.progress, s.advanced
		s.mu.Unlock()
		if share <= progress {
			return nil
		}
		select {
		case <-advanced:
		case <-timeout.C:
			return nil
		case <-s.done:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// run stops one node and kills another. It fails if an operation of the simulated
// clients failed for good, or if the stored conversations are not as acknowledged.
func (s *scenario) run(ctx context.Context) (events []event, err error) {
	defer close(s.done)
	var load sync.WaitGroup
	load.Go(func() { s.load.Load(ctx) })
	subscribed, unsubscribe := context.WithCancel(ctx)
	var subscribeErr error
	load.Go(func() { subscribeErr = s.subscribers.run(subscribed, s.cluster, s.load.Groups()) })
	events, err = s.failNodes(ctx)
	s.load.Stop()
	unsubscribe()
	load.Wait()
	if err := errors.Join(err, subscribeErr); err != nil {
		return events, err
	}
	if n := s.failed.Load(); n > 0 {
		return events, fmt.Errorf("%d operations failed despite all retries, the last: %w", n, *s.lastError.Load())
	}
	v := s.load.Ledger().Verify(ctx, s.load.Client())
	if !v.OK() {
		return events, fmt.Errorf("%s %+v", v.Summary(), v.Findings)
	}
	s.printLine("simulated clients: " + v.Summary())
	return events, nil
}

func (s *scenario) failNodes(ctx context.Context) ([]event, error) {
	select {
	case <-s.begin:
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
	if err := s.awaitOwners(ctx); err != nil {
		return nil, err
	}
	first, err := s.chooseNode(ctx, s.replays[0], "")
	if err != nil {
		return nil, err
	}
	stopped, err := s.failNode(ctx, "stopped", first, func([]string) error {
		_, err := s.cluster.Stop(ctx, first)
		return err
	})
	if err != nil {
		return nil, err
	}
	second, err := s.chooseNode(ctx, s.replays[1], first)
	if err != nil {
		return nil, err
	}
	killed, err := s.failNode(ctx, "killed", second, func(owned []string) error {
		if _, err := s.cluster.Kill(second); err != nil {
			return err
		}
		return s.load.SendToEach(ctx, owned...)
	})
	return []event{stopped, killed}, err
}

// failNode calls end, which ends the node and returns when other nodes serve the
// conversations that it owned. Then it starts the node again.
func (s *scenario) failNode(ctx context.Context, what, node string, end func(owned []string) error) (event, error) {
	e := event{What: what, Node: node}
	owned, err := s.ownedBy(ctx, node)
	if err != nil {
		return e, err
	}
	e.Owned = len(owned)
	s.printLine(fmt.Sprintf("%s is %s; it owns %s", node, what, conversations(e.Owned)))
	measured := s.measure(&e)
	began := time.Now()
	if err := end(owned); err != nil {
		return e, fmt.Errorf("after node %s was %s: %w", node, what, err)
	}
	e.Took = time.Since(began)
	owners, err := s.owners(ctx, owned)
	if err != nil {
		return e, err
	}
	e.NewOwners = map[string]int{}
	for _, name := range owners {
		e.NewOwners[name]++
	}
	s.printLine(fmt.Sprintf("after %s, the other nodes have taken over: %s", seconds(e.Took), e.newOwners()))
	if err := s.restart(ctx, &e); err != nil {
		return e, err
	}
	measured()
	s.printLine(fmt.Sprintf("meanwhile %d requests: %s", e.Requests, e.impact()))
	s.printLine(fmt.Sprintf("members received %d messages live: half of them within %v, all within %s", e.Live.count, e.Live.median, seconds(e.Live.slowest)))
	return e, nil
}

// restart starts the node again and waits until it owns its share.
func (s *scenario) restart(ctx context.Context, e *event) error {
	began := time.Now()
	if err := s.cluster.start(ctx, e.Node); err != nil {
		return err
	}
	if err := s.cluster.AwaitAgreement(ctx); err != nil {
		return err
	}
	err := await(ctx, e.Node+" to own its share", func(ctx context.Context) (ok bool, err error) {
		e.Share, e.Regained, err = s.share(ctx, e.Node)
		return e.Regained == e.Share, err
	})
	if err != nil {
		return err
	}
	e.Back = time.Since(began)
	s.printLine(fmt.Sprintf("%s is back after %s and owns %s", e.Node, seconds(e.Back), conversations(e.Regained)))
	return nil
}

// measure counts requests for e from now until done is called.
func (s *scenario) measure(e *event) (done func()) {
	m := &s.meter
	requests, retried, failed := m.requests.Load(), m.failed.Load(), s.failed.Load()
	m.reset()
	s.subscribers.take()
	return func() {
		if example := m.example.Load(); example != nil {
			e.Example = *example
		}
		e.Requests, e.Retried, e.Failed = m.requests.Load()-requests, m.failed.Load()-retried, s.failed.Load()-failed
		e.Slowest, e.Live = m.slowestAttempt(), s.subscribers.take()
	}
}

// await calls condition until it is true, for ownersTimeout at most.
func await(ctx context.Context, what string, condition func(context.Context) (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, ownersTimeout)
	defer cancel()
	for {
		ok, err := condition(ctx)
		if ok && err == nil {
			return nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("waiting for %s: %w", what, errors.Join(context.Cause(ctx), err))
		}
	}
}
