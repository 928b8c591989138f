package workload

import (
	"context"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/ctxwait"
)

const (
	// progressInterval is how often Config.Progress is called.
	progressInterval = time.Second
	// auditInterval is how often the engine reads new rows back during the load, and
	// auditConcurrency how many conversations it reads concurrently.
	auditInterval    = time.Second
	auditConcurrency = 2
	// The audit keeps the number of changes that were not read back below about backlogGoal. At
	// backlogLimit the load ends, because the ledger would run out of memory.
	backlogGoal  = 1 << 17
	backlogLimit = 1 << 21
	// errorBackoff is how long a client of a closed loop waits after an operation that
	// failed, so that an unreachable server does not cause a busy loop.
	errorBackoff = 10 * time.Millisecond
)

// Engine runs one load. [Engine.Run] does everything; tests that need to act between the
// phases call [Engine.Prepare], [Engine.Load] and [Ledger.Verify] instead.
type Engine struct {
	cfg          Config
	client       *catbird.Client
	clientConfig catbird.Config  // also that of each app
	transport    *http.Transport // nil if Config.HTTP is set
	nodes        *readyNodes
	payloads     *payloads
	ledger       *Ledger
	recorder     *recorder
	events       *eventLog
	convos       []*convo
	chat         *chat // nil without Config.Chat
	pushes       pushGate
	backlog      int // backlogGoal, or less in tests

	started  atomic.Bool
	phase    atomic.Value // Phase
	since    atomic.Int64 // start of the phase, in nanoseconds of the wall clock
	created  atomic.Int64
	inFlight atomic.Int64
	calls    atomic.Int64 // see MarksOverSubscriptions
	stopOnce sync.Once
	stop     chan struct{} // closed: no new operations
	earlier  int64         // operations of earlier calls of Load, whose sequence the next one continues
	early    bool          // the load ended before Config.Duration
}

// New returns an engine for cfg. It makes no requests. The error wraps one *[ConfigError] for each
// invalid setting.
func New(cfg Config) (*Engine, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	e := &Engine{cfg: cfg, ledger: NewLedger(), events: &eventLog{}, stop: make(chan struct{}), backlog: backlogGoal}
	if e.payloads, err = newPayloads(cfg.Payload, cfg.MessageBytes); err != nil {
		return nil, fmt.Errorf("workload: %w", err)
	}
	e.recorder = newRecorder(&e.cfg)
	if err := e.connect(); err != nil {
		return nil, fmt.Errorf("workload: %w", err)
	}
	if cfg.Chat {
		e.chat = newChat(e.client, cfg.DIDs)
	}
	e.enter(Preparing)
	return e, nil
}

func (e *Engine) connect() (err error) {
	httpClient := e.cfg.HTTP
	if httpClient == nil {
		e.transport = catbird.NewTransport()
		e.transport.MaxIdleConnsPerHost = max(e.transport.MaxIdleConnsPerHost, e.cfg.Clients+verifyConcurrency)
		e.transport.MaxIdleConns = 0 // MaxIdleConnsPerHost is sufficient
		httpClient = &http.Client{Transport: e.transport}
	}
	e.nodes = &readyNodes{http: httpClient, urls: e.cfg.BaseURLs}
	reachability := newReachability(e.events)
	device := ""
	if e.cfg.Chat {
		device = chatDevice
	}
	e.clientConfig = catbird.Config{
		BaseURLs: e.cfg.BaseURLs, Token: e.cfg.Token, ServiceTokens: e.cfg.ServiceTokens, HTTP: httpClient, DeviceID: device,
		Attempts: e.cfg.Attempts, AttemptTimeout: e.cfg.AttemptTimeout, OwnerURL: e.nodes.url,
		Observe: func(o catbird.Observation) {
			reachability.observe(o)
			e.recorder.recordAttempt(o)
			if e.cfg.ObserveAttempt != nil {
				e.cfg.ObserveAttempt(o)
			}
		},
	}
	e.client, err = catbird.New(e.clientConfig)
	return err
}

// Client returns the client that the engine uses.
func (e *Engine) Client() *catbird.Client { return e.client }

// Ledger returns the ledger of the run.
func (e *Engine) Ledger() *Ledger { return e.ledger }

// Groups returns the conversations, with the members that they were created with.
// [Engine.Prepare] must have returned.
func (e *Engine) Groups() []*Group {
	out := make([]*Group, len(e.convos))
	for i, c := range e.convos {
		out[i] = &c.Group
	}
	return out
}

// Accounts returns the initial members of all conversations, and the guests of
// Config.Uncoordinated. [Engine.Prepare] must have returned.
func (e *Engine) Accounts() (dids []string) {
	for _, c := range e.convos {
		dids = append(append(dids, c.Members...), c.guests...)
	}
	return dids
}

// Stop ends the load early: the engine starts no new operations, waits for those in
// flight, and continues with the verification. Stop returns immediately and may be called
// several times.
func (e *Engine) Stop() { e.stopOnce.Do(func() { close(e.stop) }) }

func (e *Engine) stopped() bool {
	select {
	case <-e.stop:
		return true
	default:
		return false
	}
}

// AddEvent adds an event to the report. It may be called at any time.
func (e *Engine) AddEvent(at time.Time, text string) { e.events.add(Event{Time: at, Text: text}) }

// ErrAlreadyRun is returned by a second call of [Engine.Run].
var ErrAlreadyRun = errors.New("workload: an engine runs only once")

// Run creates the conversations, runs the load, verifies the logs of all conversations and returns
// the report. It takes at most slightly longer than Config.Duration, Timeout and VerifyTimeout
// together.
//
// Violations are in the report; see [Report.OK]. An error means that the run itself failed:
// conversations could not be created, or ctx was canceled. Unlike [Engine.Stop], cancellation also
// aborts the verification. The report is nil if the load did not start.
func (e *Engine) Run(ctx context.Context) (*Report, error) {
	if e.started.Swap(true) {
		return nil, ErrAlreadyRun
	}
	defer e.Close()
	defer e.reportProgress()()
	stopFollowing := e.followEvents()
	defer stopFollowing()
	if err := e.Prepare(ctx); err != nil {
		return nil, err
	}
	e.Load(ctx)
	e.enter(Verifying)
	verifyCtx, cancel := context.WithTimeout(ctx, e.cfg.VerifyTimeout)
	defer cancel()
	verification := e.ledger.Verify(verifyCtx, e.client)
	stopFollowing()
	e.enter(Done)
	return e.report(verification), context.Cause(ctx)
}

// Close closes the subscriptions and the idle connections of the engine. [Engine.Run] calls it.
func (e *Engine) Close() {
	if e.chat != nil {
		e.chat.close()
	}
	if e.transport != nil {
		e.transport.CloseIdleConnections()
	}
}

// followEvents reads Config.EventsFile until stop is called. It is safe to call stop more than
// once.
func (e *Engine) followEvents() (stop func()) {
	if e.cfg.EventsFile == "" {
		return func() {}
	}
	ctx, cancel := context.WithCancel(context.Background())
	start := time.Now().Truncate(time.Second) // files often have whole seconds
	var wg sync.WaitGroup
	wg.Go(func() {
		err := FollowEvents(ctx, e.cfg.EventsFile, func(at time.Time, text string) {
			if !at.Before(start) {
				e.AddEvent(at, text)
			}
		})
		if err != nil {
			e.events.add(Event{Time: time.Now(), Detected: true, Text: err.Error()})
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

func (e *Engine) enter(p Phase) {
	e.since.Store(time.Now().UnixNano())
	e.phase.Store(p)
}

// reportProgress calls Config.Progress regularly until stop is called, and once more after that.
func (e *Engine) reportProgress() (stop func()) {
	if e.cfg.Progress == nil {
		return func() {}
	}
	quit, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		t := time.NewTicker(progressInterval)
		defer t.Stop()
		last, at := int64(0), time.Now()
		for stopping := false; !stopping; {
			select {
			case <-t.C:
			case <-quit:
				stopping = true
			}
			p, now := e.progress(), time.Now()
			operations := p.OK + p.Conflicts + p.Failed
			p.PerSecond = float64(operations-last) / max(now.Sub(at).Seconds(), 1e-3)
			last, at = operations, now
			e.cfg.Progress(p)
		}
	}()
	return func() {
		close(quit)
		<-ended
	}
}

func (e *Engine) progress() Progress {
	p := Progress{}
	phase := e.phase.Load().(Phase)
	if phase == Loading {
		p = e.recorder.progress()
	}
	p.Phase, p.Elapsed = phase, time.Since(time.Unix(0, e.since.Load()))
	p.InFlight, p.Findings = int(e.inFlight.Load()), e.ledger.findings.total()
	p.Created, p.Verified, p.Conversations = int(e.created.Load()), int(e.ledger.verified.Load()), e.cfg.Conversations
	return p
}

// Load runs the operations until Config.Duration has passed or [Engine.Stop] is called, and
// reads new rows back meanwhile. [Engine.Prepare] must have returned.
func (e *Engine) Load(ctx context.Context) {
	if e.cfg.FollowOwner {
		defer e.nodes.watch(ctx)()
	}
	e.enter(Loading)
	start := time.Now()
	e.recorder.begin(start)
	stopAudit := e.audit(ctx)
	e.pushes.set(e.isEveryday())
	p := newPacer(start, e.cfg.Duration, e.cfg.Rate, e.stop)
	started := p.run(ctx, e.cfg.Clients, func(ctx context.Context, n int64, due time.Time) { e.operate(ctx, e.earlier+n, due) })
	e.earlier += started
	e.early = p.stopped(ctx)
	e.recorder.addSkipped(p.skipped(time.Now(), started))
	e.pushes.set(false)
	e.recorder.end()
	stopAudit()
}

// Adjust replaces these fields of the configuration for the next [Engine.Load].
func (e *Engine) Adjust(duration time.Duration, rate float64) {
	e.cfg.Duration, e.cfg.Rate = duration, rate
}

// operate runs operation number n.
func (e *Engine) operate(ctx context.Context, n int64, due time.Time) {
	e.inFlight.Add(1)
	defer e.inFlight.Add(-1)
	opCtx, cancel := context.WithTimeout(ctx, e.cfg.Timeout)
	defer cancel()
	rng := mathrand.New(mathrand.NewPCG(e.cfg.Seed, uint64(n)))
	client := ClientNumber(ctx)
	op, index := e.cfg.Mix.pick(rng), rng.IntN(len(e.convos))
	if e.cfg.Choose != nil {
		if op, index = e.cfg.Choose(client); op == "" {
			e.think(ctx, &Operation{})
			return
		}
	}
	c := e.convos[index]

	o := Operation{Op: op, Convo: c.ID, Client: client, Due: due, Sent: time.Now()}
	if e.cfg.Rate == 0 { // in a closed loop an operation is due when it starts
		o.Due = o.Sent
	}
	e.do(opCtx, rng, c, &o)
	e.finish(&o)
	if e.chat != nil && !e.isEveryday() && o.Op == SendMessage && o.Err == nil {
		e.readMessage(opCtx, c, &o)
	}
	if e.cfg.Rate == 0 {
		e.think(ctx, &o)
	}
}

// finish records an operation that has just ended.
func (e *Engine) finish(o *Operation) {
	o.Done = time.Now()
	o.Conflict = isConflict(o.Err)
	e.recorder.record(o)
	if e.cfg.Observe != nil {
		e.cfg.Observe(*o)
	}
}

// think pauses between two operations of a closed loop.
func (e *Engine) think(ctx context.Context, o *Operation) {
	pause := e.cfg.ThinkTime/2 + mathrand.N(e.cfg.ThinkTime+1)
	if o.Failed() {
		pause = max(pause, errorBackoff)
	}
	if pause > 0 {
		ctxwait.Sleep(ctx, pause) // the pacer checks ctx
	}
}

// audit reads new rows back during the load, so that the ledger stays small. The returned function
// stops the audit.
func (e *Engine) audit(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		t := time.NewTicker(auditInterval)
		defer t.Stop()
		for {
			select {
			case <-t.C:
				e.auditOnce(ctx)
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

func (e *Engine) auditOnce(ctx context.Context) {
	threshold := max(e.backlog/len(e.convos), 8)
	slots := make(chan struct{}, auditConcurrency)
	var wg sync.WaitGroup
	total := 0
	for _, c := range e.convos {
		n := c.ledger.backlog()
		total += n
		if n < threshold || ctx.Err() != nil {
			continue
		}
		slots <- struct{}{}
		wg.Go(func() {
			defer func() { <-slots }()
			_ = c.ledger.catchUp(ctx, e.client) // rows that cannot be read now are read later
		})
	}
	wg.Wait()
	if total >= backlogLimit && !e.stopped() {
		e.events.add(Event{Time: time.Now(), Detected: true, Text: "the load ends early: too many acknowledged changes could not be read back"})
		e.Stop()
	}
}
