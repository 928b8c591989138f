package session

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"uuid"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/internal/ctxwait"
	"catbird/persistence"
)

// Store is the part of the database that a Manager uses.
type Store interface {
	StartSession(ctx context.Context, s persistence.Session) error
	RenewSession(ctx context.Context, id string) error
	LiveSessions(ctx context.Context) ([]persistence.Session, error)
	EndStalledSession(ctx context.Context, id string, seen int64) (ended bool, err error)
	EndSession(ctx context.Context, id string) error
	ReleaseRequests(ctx context.Context, session string) ([]string, error)
}

// Config configures a Manager. Store, Node, TTL and Logger are required.
type Config struct {
	Store      Store
	Node       string
	Address    string // host:port of the node's internal port, or "" if it has none
	TTL        time.Duration
	Logger     *slog.Logger
	Registerer prometheus.Registerer // if nil, the metrics are not exported
}

const (
	renewalsPerTTL = 3
	// pollInterval is how often the sessions of other nodes are read while a renewal is due, and
	// slowPollInterval how often otherwise. That also applies if there are more than manySessions and
	// none is overdue, because the total cost grows quadratically with the number of nodes.
	pollInterval     = 250 * time.Millisecond
	slowPollInterval = time.Second
	manySessions     = 100
	// trustShare is the fraction of the TTL for which a session is trusted after a renewal was
	// sent. Other nodes may end it only after the whole TTL.
	trustShare = 0.8
)

// Manager keeps this node's session in the database alive, and ends the sessions of other
// nodes that are no longer renewed. No node ends its own session because it cannot renew it:
// the others decide that.
//
// Register callbacks before Start. The other methods are safe for concurrent use.
type Manager struct {
	cfg              Config
	log              *slog.Logger
	metrics          metrics
	current          atomic.Pointer[Session]
	onLost           func(*Session)
	releaseRequested func(ctx context.Context, convos []string)

	established chan struct{} // closed with the first session
	wake        chan struct{} // wakes renewLoop; has a buffer of 1
	requested   chan struct{} // wakes releaseRequestLoop; has a buffer of 1
	awaited     chan struct{} // wakes detectLoop; has a buffer of 1
	once        sync.Once
	cancel      context.CancelCauseFunc
	wg          sync.WaitGroup
	detector    failureDetector
	lastRenewal atomic.Int64 // Unix nanoseconds
}

// NewManager returns a manager that has not started.
func NewManager(cfg Config) *Manager {
	m := &Manager{
		cfg: cfg, log: cfg.Logger.With("component", "cluster"),
		established: make(chan struct{}), wake: make(chan struct{}, 1), requested: make(chan struct{}, 1),
		awaited: make(chan struct{}, 1),
	}
	m.metrics = newMetrics(cfg.Registerer, m)
	return m
}

// SetAddress sets Config.Address before Start, for a node that is assigned its port only when it
// listens.
func (m *Manager) SetAddress(address string) { m.cfg.Address = address }

// OnLost sets f, which is called after another node or Replace has ended the session. It must drop
// everything that was loaded under the session, and must not block.
func (m *Manager) OnLost(f func(*Session)) { m.onLost = f }

// OnReleaseRequested sets f, which is called with conversations of this node that another
// node requests through the database, because it cannot reach this node. f may block; only
// the next release requests wait for it.
func (m *Manager) OnReleaseRequested(f func(ctx context.Context, convos []string)) {
	m.releaseRequested = f
}

// Start begins a session, and renews it until Stop. It returns when there is a session. If the
// database is unreachable, it retries until ctx is done.
func (m *Manager) Start(ctx context.Context) error {
	run, cancel := context.WithCancelCause(context.Background())
	m.cancel = cancel
	m.wg.Go(func() { m.renewLoop(run) })
	m.wg.Go(func() { m.detectLoop(run) })
	if m.releaseRequested != nil {
		m.wg.Go(func() { m.releaseRequestLoop(run) })
	}
	select {
	case <-m.established:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("waiting for a session: %w", context.Cause(ctx))
	}
}

// Current returns the node's session, or nil while there is none.
func (m *Manager) Current() *Session { return m.current.Load() }

// Replace stops trusting the session at once. In the background, it then ends the session and
// begins a new one. Call it when the database may have lost changes. It does not block.
func (m *Manager) Replace() {
	if s := m.current.Load(); s != nil {
		s.abandoned.Store(true)
	}
	signal(m.wake)
}

// signal wakes the loop that waits for c, unless it is already due to wake.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// SinceRenewal returns the time since the last successful renewal, or 0 before the first.
func (m *Manager) SinceRenewal() time.Duration {
	at := m.lastRenewal.Load()
	if at == 0 {
		return 0
	}
	return time.Since(time.Unix(0, at))
}

// RenewedSince reports whether another session was certainly renewed after since, so that
// its node was alive then and reached the database. If not, the sessions are read again soon.
func (m *Manager) RenewedSince(session string, since time.Time) bool {
	renewed := m.detector.renewedSince(session, since)
	if !renewed {
		signal(m.awaited)
	}
	return renewed
}

// Stop stops renewing and ends the session, which releases all its claims. The caller must
// have dropped all state that was loaded under it. Stop may be called twice, and without Start.
func (m *Manager) Stop(ctx context.Context) error {
	s := m.stop(errors.New("session manager stopped"))
	if s == nil {
		return nil
	}
	if err := m.cfg.Store.EndSession(ctx, s.id); err != nil {
		if errors.Is(err, persistence.ErrUnavailable) {
			m.log.Warn("could not end the session because the database is unreachable; it will expire", "session", s.id, "error", err)
			return nil
		}
		return fmt.Errorf("ending session: %w", err)
	}
	m.log.Info("session ended", "session", s.id)
	return nil
}

// Kill stops as if the process had been killed: the session stays in the database until it expires.
// Stop does nothing afterwards.
func (m *Manager) Kill() { m.stop(errors.New("session manager killed")) }

// stop stops all goroutines and returns the session that the node had.
func (m *Manager) stop(cause error) *Session {
	if m.cancel == nil {
		return nil
	}
	m.cancel(cause)
	m.wg.Wait()
	s := m.current.Swap(nil)
	if s != nil {
		s.end()
	}
	return s
}

func (m *Manager) renewLoop(ctx context.Context) {
	retry := min(m.cfg.TTL/20, 250*time.Millisecond)
	for ctx.Err() == nil {
		sent := time.Now()
		wait := retry
		if m.renew(ctx) { // a slow response does not delay the next renewal
			wait = max(m.cfg.TTL/renewalsPerTTL-time.Since(sent), retry)
		}
		select {
		case <-ctx.Done():
		case <-m.wake:
		case <-time.After(wait):
		}
	}
}

// withTimeout bounds a database call. Two calls fit into the time for which a session
// is trusted, so that one lost response has no effect.
func (m *Manager) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, m.cfg.TTL/3)
}

// renew renews the session, or begins one, and reports whether that succeeded.
func (m *Manager) renew(ctx context.Context) bool {
	s := m.current.Load()
	if s == nil {
		return m.begin(ctx)
	}
	if s.abandoned.Load() {
		return m.endAbandoned(ctx, s) && m.begin(ctx)
	}
	callCtx, cancel := m.withTimeout(ctx)
	defer cancel()
	sent := time.Now()
	err := m.cfg.Store.RenewSession(callCtx, s.id)
	switch {
	case err == nil:
		s.extend(sent, m.trustPeriod())
		m.lastRenewal.Store(sent.UnixNano())
		m.metrics.renewals.WithLabelValues("ok").Inc()
		return true
	case errors.Is(err, persistence.ErrSessionExpired):
		m.handleLoss(s)
		return m.begin(ctx)
	case ctx.Err() != nil:
		return false
	default: // the session may still exist: keep it, and do not extend it
		m.metrics.renewals.WithLabelValues("error").Inc()
		m.log.Warn("session not renewed", "session", s.id, "error", err)
		return false
	}
}

func (m *Manager) begin(ctx context.Context) bool {
	sent := time.Now()
	s := &Session{id: uuid.New().String(), began: sent}
	callCtx, cancel := m.withTimeout(ctx)
	defer cancel()
	err := m.cfg.Store.StartSession(callCtx, persistence.Session{
		ID: s.id, Node: m.cfg.Node, Address: m.cfg.Address, TTL: m.cfg.TTL,
	})
	if err != nil { // if the session was stored anyway, it will expire
		if ctx.Err() == nil {
			m.metrics.renewals.WithLabelValues("error").Inc()
			m.log.Warn("session not started", "error", err)
		}
		return false
	}
	s.extend(sent, m.trustPeriod())
	m.lastRenewal.Store(sent.UnixNano())
	m.current.Store(s)
	m.once.Do(func() { close(m.established) })
	m.log.Info("session started", "session", s.id, "ttl", m.cfg.TTL)
	return true
}

// endAbandoned ends s in the database, which voids its claims, and reports whether that succeeded.
func (m *Manager) endAbandoned(ctx context.Context, s *Session) bool {
	callCtx, cancel := m.withTimeout(ctx)
	defer cancel()
	if err := m.cfg.Store.EndSession(callCtx, s.id); err != nil {
		if ctx.Err() == nil {
			m.metrics.renewals.WithLabelValues("error").Inc()
			m.log.Warn("session not replaced", "session", s.id, "error", err)
		}
		return false
	}
	m.drop(s)
	return true
}

func (m *Manager) handleLoss(s *Session) {
	m.metrics.lost.Inc()
	m.log.Warn("session lost: dropping its conversations from memory", "session", s.id)
	m.drop(s)
}

// drop forgets a session that has ended, and everything that was loaded under it.
func (m *Manager) drop(s *Session) {
	s.end()
	m.current.Store(nil)
	if m.onLost != nil {
		m.onLost(s)
	}
}

func (m *Manager) trustPeriod() time.Duration {
	return time.Duration(trustShare * float64(m.cfg.TTL))
}

func (m *Manager) detectLoop(ctx context.Context) {
	for pause := pollInterval; ; pause = m.poll(ctx) {
		earliest := time.Now().Add(min(pause, pollInterval))
		select {
		case <-ctx.Done():
		case <-m.awaited:
			ctxwait.Sleep(ctx, time.Until(earliest))
		case <-time.After(pause):
		}
		if ctx.Err() != nil {
			return
		}
	}
}

// poll reads the sessions. It ends those of other nodes that are no longer renewed, and wakes
// releaseRequestLoop if this node has requests. It returns the time until the next call.
func (m *Manager) poll(ctx context.Context) (pause time.Duration) {
	callCtx, cancel := m.withTimeout(ctx)
	defer cancel()
	sent := time.Now()
	live, err := m.cfg.Store.LiveSessions(callCtx)
	if err != nil {
		m.log.Debug("could not read the sessions", "error", err)
		return pollInterval
	}
	own := ""
	if s := m.current.Load(); s != nil {
		own = s.id
	}
	if slices.ContainsFunc(live, func(s persistence.Session) bool { return s.ID == own && s.ReleaseRequested }) {
		signal(m.requested)
	}
	stalled, pause := m.detector.observe(sent, time.Now(), live, own)
	for _, s := range stalled {
		// This has no effect if the session was renewed in the meantime.
		ended, err := m.cfg.Store.EndStalledSession(callCtx, s.ID, s.Counter)
		if err != nil {
			m.log.Debug("could not end an expired session", "session", s.ID, "error", err)
			continue
		}
		if ended {
			m.metrics.ended.Inc()
			m.log.Warn("ended the expired session of another node", "session", s.ID, "node", s.Node)
		}
	}
	return pause
}

func (m *Manager) releaseRequestLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-m.requested:
			if s := m.current.Load(); s != nil {
				m.handleReleaseRequests(ctx, s)
			}
		}
	}
}

func (m *Manager) handleReleaseRequests(ctx context.Context, s *Session) {
	callCtx, cancel := m.withTimeout(ctx)
	defer cancel()
	convos, err := m.cfg.Store.ReleaseRequests(callCtx, s.id)
	if err != nil {
		m.log.Debug("could not read the release requests", "error", err)
		return
	}
	if len(convos) > 0 {
		m.releaseRequested(ctx, convos)
	}
}
