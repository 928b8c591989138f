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
	// The scenario starts when the first group's replay reaches scenarioStartShare of its steps. At
	// replayHoldShare, the replay waits for the scenario to end.
	scenarioStartShare, replayHoldShare = 0.25, 0.9
	// stepPause slows the first group's replay down during the scenario. The other replays wait for
	// it, for at most replayTimeout.
	stepPause     = 30 * time.Millisecond
	replayTimeout = 5 * time.Second
	// ownersTimeout limits how long conversations may take to reach their assigned nodes.
	ownersTimeout = 15 * time.Second

	// Clients retry for longer than it takes to replace a node that was killed.
	clientAttempts       = 30
	clientAttemptTimeout = 15 * time.Second
)

// scenario stops one node and kills another while clients use the cluster, and
// measures what the clients notice.
type scenario struct {
	cluster *cluster
	// replays are the ids of the conversations that are replayed meanwhile. The scenario stops the
	// owner of the first and kills the owner of the second.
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

// nodeFailure describes how the cluster handled one node that was stopped or killed.
type nodeFailure struct {
	Action string // "stopped" or "killed"
	Node   string
	// Owned is the number of conversations that the node owned. NewOwners counts how many of them
	// each other node owned after TakeoverTime, when all were served again.
	Owned        int
	NewOwners    map[string]int
	TakeoverTime time.Duration
	// RestartTime is how long the node took to start and to own its share again. Share is the
	// number of conversations assigned to it, and Regained is how many of them it owns.
	RestartTime     time.Duration
	Regained, Share int
	// Requests counts the attempts of all clients during the failure, Retried those that had to be
	// repeated, and Failed the operations that failed despite all retries.
	Requests, Retried, Failed int64
	Slowest                   time.Duration
	Live                      deliveries
	Example                   error // the error of one retried request, if any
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
	printLine(fmt.Sprintf("simulated clients keep chatting in %s", formatConversations(len(s.load.Groups()))))
	return s, nil
}

func (s *scenario) observe(o workload.Operation) {
	if o.Failed() {
		s.failed.Add(1)
		s.lastError.Store(&o.Err)
	}
}

// start unblocks run.
func (s *scenario) start() { s.beginOnce.Do(func() { close(s.begin) }) }

// beforeStep is called before each step of a replay. It blocks so that the scenario
// happens in the middle of the replays.
func (s *scenario) beforeStep(ctx context.Context, convo string, step, total int) error {
	share := float64(step) / float64(total)
	if convo != s.replays[0] {
		return s.awaitProgress(ctx, share)
	}
	s.mu.Lock()
	s.progress = share
	close(s.advanced)
	s.advanced = make(chan struct{})
	s.mu.Unlock()
	if share < scenarioStartShare {
		return nil
	}
	s.start()
	var pause <-chan time.Time // nil: until the scenario ends
	if share < replayHoldShare {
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

// awaitProgress waits until the replay of the first group has reached share.
func (s *scenario) awaitProgress(ctx context.Context, share float64) error {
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

// run stops one node and kills another. It fails if an operation of the simulated clients failed
// despite all retries, or if the stored conversations are not as acknowledged.
func (s *scenario) run(ctx context.Context) (failures []nodeFailure, err error) {
	defer close(s.done)
	var load sync.WaitGroup
	load.Go(func() { s.load.Load(ctx) })
	subscribed, unsubscribe := context.WithCancel(ctx)
	var subscribeErr error
	load.Go(func() { subscribeErr = s.subscribers.run(subscribed, s.cluster, s.load.Groups()) })
	failures, err = s.failNodes(ctx)
	s.load.Stop()
	unsubscribe()
	load.Wait()
	if err := errors.Join(err, subscribeErr); err != nil {
		return failures, err
	}
	if n := s.failed.Load(); n > 0 {
		return failures, fmt.Errorf("%d operations failed despite all retries, the last: %w", n, *s.lastError.Load())
	}
	v := s.load.Ledger().Verify(ctx, s.load.Client())
	if !v.OK() {
		return failures, fmt.Errorf("%s %+v", v.Summary(), v.Findings)
	}
	s.printLine("simulated clients: " + v.Summary())
	return failures, nil
}

func (s *scenario) failNodes(ctx context.Context) ([]nodeFailure, error) {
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
	return []nodeFailure{stopped, killed}, err
}

// failNode calls end, which stops or kills the node and returns when other nodes serve the
// conversations that it owned. Then it starts the node again.
func (s *scenario) failNode(ctx context.Context, what, node string, end func(owned []string) error) (nodeFailure, error) {
	e := nodeFailure{Action: what, Node: node}
	owned, err := s.ownedBy(ctx, node)
	if err != nil {
		return e, err
	}
	e.Owned = len(owned)
	s.printLine(fmt.Sprintf("%s is %s; it owns %s", node, what, formatConversations(e.Owned)))
	measured := s.measure(&e)
	began := time.Now()
	if err := end(owned); err != nil {
		return e, fmt.Errorf("after node %s was %s: %w", node, what, err)
	}
	e.TakeoverTime = time.Since(began)
	owners, err := s.owners(ctx, owned)
	if err != nil {
		return e, err
	}
	e.NewOwners = map[string]int{}
	for _, name := range owners {
		e.NewOwners[name]++
	}
	s.printLine(fmt.Sprintf("after %s, the other nodes have taken over: %s", formatSeconds(e.TakeoverTime), e.newOwners()))
	if err := s.restart(ctx, &e); err != nil {
		return e, err
	}
	measured()
	s.printLine(fmt.Sprintf("%d requests during this time: %s", e.Requests, e.impact()))
	s.printLine(fmt.Sprintf("members received %d messages live: median delay %v, maximum %s", e.Live.count, e.Live.median, formatSeconds(e.Live.slowest)))
	return e, nil
}

// restart starts the node again and waits until it owns its share.
func (s *scenario) restart(ctx context.Context, e *nodeFailure) error {
	began := time.Now()
	if err := s.cluster.start(ctx, e.Node); err != nil {
		return err
	}
	if err := s.cluster.AwaitAgreement(ctx); err != nil {
		return err
	}
	err := await(ctx, e.Node+" to own its share", func(ctx context.Context) (ok bool, err error) {
		e.Share, e.Regained, err = s.countShare(ctx, e.Node)
		return e.Regained == e.Share, err
	})
	if err != nil {
		return err
	}
	e.RestartTime = time.Since(began)
	s.printLine(fmt.Sprintf("%s is back after %s and owns %s", e.Node, formatSeconds(e.RestartTime), formatConversations(e.Regained)))
	return nil
}

// measure counts requests for e from now until done is called.
func (s *scenario) measure(e *nodeFailure) (done func()) {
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

// await calls condition until it is true, for at most ownersTimeout.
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
