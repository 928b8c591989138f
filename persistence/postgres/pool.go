package postgres

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/time/rate"

	"catbird/internal/backlog"
	"catbird/persistence"
)

// pool is a pgxpool.Pool that fails immediately while the database is unreachable.
type pool struct {
	p       *pgxpool.Pool
	wait    time.Duration
	breaker *breaker // nil for the session pool
	waits   *atomic.Int64
	log     *slog.Logger
	logged  rate.Sometimes
	waiting backlog.Queue
	// views are the statements that create temporary views. They run on each connection before its
	// first use.
	views atomic.Pointer[[]string]
	// slots has one element for each connection in use, and one for each that is withheld. pgxpool cannot change its size.
	slots    chan struct{}
	withheld atomic.Int64
	owed     atomic.Int64 // withheld slots that are still in use
	limited  sync.Once
	all      func() []*pool // the pools of the store
}

// newPool returns a pool that closes a connection after it has been idle for the given time.
func (s *Store) newPool(size int, idle time.Duration, b *breaker) (*pool, error) {
	c, id, values := s.base.Copy(), &s.identity, s.cfg.poolSettings(s.applicationName())
	c.MaxConns, c.MaxConnIdleTime = int32(size), idle
	c.HealthCheckPeriod = min(c.HealthCheckPeriod, max(idle/2, time.Second)) // the URL can make idle 0, which a ticker refuses
	// connAlive replaces the ping. It needs no round trip and detects connections that a
	// restart of the server has closed.
	c.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	c.AfterConnect = func(ctx context.Context, conn *pgx.Conn) error {
		registerBlobs(conn.TypeMap())
		if err := s.setUp(ctx, conn, values); err != nil {
			return err
		}
		return id.read(ctx, conn)
	}
	out := &pool{wait: s.cfg.AcquireTimeout, breaker: b, waits: &s.waits, log: s.log, logged: rate.Sometimes{Interval: 10 * time.Second}}
	out.slots, out.all = make(chan struct{}, size), s.pools
	c.PrepareConn = func(ctx context.Context, conn *pgx.Conn) (bool, error) {
		if views := out.views.Load(); views != nil {
			if err := createViews(ctx, conn, *views); err != nil {
				return false, err
			}
		}
		return id.matches(conn) && connAlive(conn.PgConn().Conn()), nil
	}
	p, err := pgxpool.NewWithConfig(context.Background(), c)
	if err != nil {
		return nil, err
	}
	out.p = p
	return out, nil
}

// acquire returns a connection, which the caller must pass to release, or ErrUnavailable.
func (p *pool) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	if err := p.breaker.allow(); err != nil {
		return nil, err
	}
	start, parent := time.Now(), ctx
	ctx, cancel := context.WithTimeout(ctx, p.wait)
	defer cancel()
	if p.p.Stat().IdleConns() == 0 {
		defer p.breaker.whenOpened(cancel)()
	}
	defer p.waiting.Leave(p.waiting.Enter())
	conn, err := p.awaitConn(ctx)
	if err == nil {
		return conn, nil
	}
	// The failure does not count if all connections are in use, or if the caller did not
	// wait long enough.
	waitedLongEnough := parent.Err() == nil || time.Since(start) > breakerPause
	if waitedLongEnough && !errors.Is(err, context.Canceled) && int(p.p.Stat().AcquiredConns()) < p.size() {
		p.breaker.failed()
	}
	return nil, p.unavailable(parent, err, start)
}

// unavailable logs that a call got no connection, unless the call hardly waited, and returns ErrUnavailable.
func (p *pool) unavailable(caller context.Context, cause error, start time.Time) error {
	if errors.Is(cause, context.Canceled) && caller.Err() == nil { // the breaker has opened
		cause = errors.New("the database has stopped responding")
	}
	impatient := errors.Is(cause, context.DeadlineExceeded) && time.Since(start) < min(p.wait, breakerPause)
	if !impatient && !errors.Is(cause, context.Canceled) {
		p.logged.Do(func() {
			p.log.Error("database pool has no connection", "in_use", p.p.Stat().AcquiredConns(), "size", p.size(), "error", cause)
		})
	}
	if errors.Is(cause, context.DeadlineExceeded) && int(p.p.Stat().AcquiredConns()) >= p.size() {
		return fmt.Errorf("%w: %w", persistence.ErrBusy, cause)
	}
	return fmt.Errorf("%w: no connection: %w", persistence.ErrUnavailable, cause)
}

// release returns conn to the pool and records whether the database responded. A broken connection
// counts as neither success nor failure: if the database is down, the next attempt to connect fails.
func (p *pool) release(conn *pgxpool.Conn, err error) {
	var cause net.Error // context.DeadlineExceeded is one
	if !conn.Conn().IsClosed() {
		p.breaker.succeeded()
	} else if errors.As(err, &cause) && cause.Timeout() {
		p.breaker.failed()
	}
	if conn.Conn().IsClosed() {
		go releaseClosed(conn) // the pool's Close waits for it
	} else {
		conn.Release()
	}
	p.freeSlot()
}

// closeTimeout is how long a closed connection keeps its place in the pool.
const closeTimeout = 500 * time.Millisecond

// releaseClosed frees the place of a closed connection. pgx waits up to 15 s for the server to close its
// end, and a server that has vanished in a failover must not keep the pool from reconnecting.
func releaseClosed(conn *pgxpool.Conn) {
	select {
	case <-conn.Conn().PgConn().CleanupDone():
		conn.Release()
	case <-time.After(closeTimeout):
		conn.Hijack()
	}
}

// breaker is a circuit breaker. After a few failures in a row it allows only one call
// per breakerPause, so that calls do not wait for a database that does not respond. A
// nil breaker allows all calls.
type breaker struct {
	failures atomic.Int64
	next     atomic.Int64 // when the next call is allowed, in Unix nanoseconds
	waiters  sync.Map     // its keys are the *context.CancelFunc of the calls that wait for a connection
}

const (
	breakerFailures = 3
	breakerPause    = 250 * time.Millisecond
)

var errDown = fmt.Errorf("%w: it did not respond recently", persistence.ErrUnavailable)

func (b *breaker) isOpen() bool { return b != nil && b.failures.Load() >= breakerFailures }

func (b *breaker) allow() error {
	if !b.isOpen() {
		return nil
	}
	now := time.Now().UnixNano()
	next := b.next.Load()
	if now < next || !b.next.CompareAndSwap(next, now+int64(breakerPause)) {
		return errDown
	}
	return nil
}

// whenOpened calls cancel if the breaker opens before stop is called, so that waiting calls fail as fast as new ones.
func (b *breaker) whenOpened(cancel context.CancelFunc) (stop func()) {
	if b == nil {
		return func() {}
	}
	b.waiters.Store(&cancel, nil)
	return func() { b.waiters.Delete(&cancel) }
}

func (b *breaker) failed() {
	if b == nil {
		return
	}
	b.next.Store(time.Now().Add(breakerPause).UnixNano())
	if b.failures.Add(1) == breakerFailures {
		for cancel := range b.waiters.Range {
			(*cancel.(*context.CancelFunc))()
		}
	}
}

func (b *breaker) succeeded() {
	if b != nil && b.failures.Load() != 0 {
		b.failures.Store(0)
	}
}
