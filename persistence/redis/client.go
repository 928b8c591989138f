package redis

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"catbird/internal/ctxwait"
	"catbird/internal/rejection"
)

// ErrUnavailable means that Redis does not respond, or responds that it cannot
// serve requests now. The call may have taken effect.
var ErrUnavailable = errors.New("redis is unreachable")

// Config configures a Client. URL and Logger are required.
type Config struct {
	// URL is the address of one server, of a master's Sentinels, or of a cluster:
	//
	//	redis://[user:password@]host[:port][/database]
	//	redis-sentinel://[user:password@]host,host/master[/database]
	//	redis+cluster://[user:password@]host,host
	//	unix:///path/to/socket
	//
	// Replace redis with rediss to use TLS.
	URL string
	// Label is the beginning of the node's keys and channels. If it is set, the client checks that it
	// may use them, and watches for evicted keys.
	Label string
	// CallTimeout limits each call, including a pipeline of 256 commands; 0 means
	// 300 ms.
	CallTimeout time.Duration

	Logger *slog.Logger
	// Registerer receives the metrics; if it is nil, they are not registered.
	Registerer prometheus.Registerer

	// dial opens connections in tests with virtual time; nil opens sockets.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
}

const (
	defaultCallTimeout = 300 * time.Millisecond
	poolSize           = 16 // connections per server
	// maxFailures is the number of failures in a row after which Redis is considered unreachable. A
	// single failure may be one closed connection.
	maxFailures  = 2
	minProbeWait = 100 * time.Millisecond
	maxProbeWait = time.Second
)

// disableLibraryLog keeps go-redis from writing to standard error. Its logger is global to the
// process, and the errors that it logs are also returned to callers.
var disableLibraryLog = sync.OnceFunc(func() { redis.SetLogger(discardLogger{}) })

type discardLogger struct{}

// Printf does nothing.
func (discardLogger) Printf(context.Context, string, ...any) {}

// Client is a connection to Redis that never slows its callers down for long. Each call has a
// timeout and is not retried. After two failures in a row, Redis is considered unreachable: calls
// fail immediately with [ErrUnavailable] until Redis responds to a check, which the client sends at
// least once a second. Every error reply is counted, logged and listed by [Client.Problems].
//
// All methods are safe for concurrent use.
type Client struct {
	options    *redis.UniversalOptions
	timeout    time.Duration
	log        *slog.Logger
	metrics    *clientMetrics
	label      string
	rejections *rejection.Tracker
	handshakes handshakes

	connections atomic.Pointer[connections]
	stale       atomic.Bool // the connections must be replaced
	replaced    time.Time   // when they last were; only the probe uses it

	silent atomic.Bool // the last failure was not a reply

	down   atomic.Bool
	ctx    context.Context // of the background work
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu       sync.Mutex
	failures int // consecutive
	probing  bool
	closed   bool
}

// New returns a client that connects on first use. The caller must close it.
func New(cfg Config) (*Client, error) {
	o, err := parseURL(cfg.URL)
	if err != nil {
		return nil, err
	}
	r := &Client{timeout: cfg.CallTimeout, log: cfg.Logger.With("component", "cluster"), metrics: newClientMetrics(cfg.Registerer)}
	r.label, r.rejections = cfg.Label, newRejections(cfg.Registerer, r.log)
	if r.timeout <= 0 {
		r.timeout = defaultCallTimeout
	}
	disableLibraryLog()
	setLimits(o, r.timeout)
	o.Dialer = cfg.dial
	r.handshakes.watch(o)
	r.options = o
	r.connections.Store(r.newConnections())
	r.ctx, r.cancel = context.WithCancel(context.Background())
	if r.label != "" {
		r.wg.Go(r.watchEvictions)
	}
	return r, nil
}

// setLimits sets the timeouts and pool sizes of go-redis, and disables its retries.
func setLimits(o *redis.UniversalOptions, timeout time.Duration) {
	o.MaxRetries = -1
	o.DialerRetries = 1
	o.DialTimeout, o.ReadTimeout, o.WriteTimeout, o.PoolTimeout = timeout, timeout, timeout, timeout
	o.ContextTimeoutEnabled = true
	o.WriteBufferSize = 256 << 10 // a batch of notifications needs one system call
	o.PoolSize, o.MaxActiveConns, o.PipelinePoolSize = poolSize, poolSize, -1
	o.ConnMaxIdleTime = 5 * time.Minute
	o.FailingTimeoutSeconds = 1
	// Catbird needs neither of these features, and older servers reject their commands.
	o.DisableIdentity = true
	o.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
}

// Up reports whether Redis is considered reachable.
func (r *Client) Up() bool { return !r.down.Load() }

// Silent reports whether Redis is considered unreachable because it does not respond. Otherwise, Problems has the cause.
func (r *Client) Silent() bool { return !r.Up() && r.silent.Load() }

// Problems returns why Redis has recently rejected commands, and how to fix that.
func (r *Client) Problems() []string { return r.rejections.Problems() }

func (r *Client) isCluster() bool {
	_, cluster := r.connections.Load().client.(*redis.ClusterClient)
	return cluster
}

// Ping checks that Redis responds. It sends the ping even if Redis is considered unreachable.
func (r *Client) Ping(ctx context.Context) error {
	return r.try(ctx, "ping", func(ctx context.Context, c redis.UniversalClient) error {
		return c.Ping(ctx).Err()
	})
}

// Close closes all connections and stops the probe. It may be called more than once.
func (r *Client) Close() error {
	r.mu.Lock()
	closed := r.closed
	r.closed = true
	r.mu.Unlock()
	if closed {
		return nil
	}
	r.cancel()
	r.wg.Wait()
	if err := r.connections.Load().client.Close(); err != nil {
		return fmt.Errorf("close redis: %w", err)
	}
	return nil
}

// call runs f with a timeout, unless Redis is considered unreachable.
func (r *Client) call(ctx context.Context, op string, f func(context.Context, redis.UniversalClient) error) error {
	if r.down.Load() {
		r.metrics.refused.Inc()
		return fmt.Errorf("redis %s: %w", op, ErrUnavailable)
	}
	return r.try(ctx, op, f)
}

// try runs f with a timeout, even if Redis is considered unreachable.
func (r *Client) try(ctx context.Context, op string, f func(context.Context, redis.UniversalClient) error) error {
	callCtx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	start := time.Now()
	err := f(callCtx, r.connections.Load().client)
	r.metrics.seconds.WithLabelValues(op).Observe(time.Since(start).Seconds())
	if err == nil {
		r.recordResponse()
		return nil
	}
	if ctx.Err() != nil { // the caller canceled; Redis may be healthy
		return fmt.Errorf("redis %s: %w", op, context.Cause(ctx))
	}
	r.recordError(op, err)
	if !isUnavailable(err) {
		r.recordResponse()
		return fmt.Errorf("redis %s: %w", op, err)
	}
	r.recordFailure(err)
	if _, rejected := causeOf(err); !rejected && !r.Up() && r.handshakes.neverComplete() {
		r.rejections.Record(causeHandshake.Cause, fmt.Errorf("redis %s: %w", op, err))
	}
	return fmt.Errorf("redis %s: %w: %w", op, ErrUnavailable, err)
}

// isUnavailable reports whether err means that Redis cannot serve requests, rather
// than that it rejected one command.
func isUnavailable(err error) bool {
	c, rejected := causeOf(err)
	return !rejected || c.outage
}

// recordError counts a failed call, and reports it if Redis has rejected it.
func (r *Client) recordError(op string, err error) {
	r.metrics.errors.WithLabelValues(op).Inc()
	c, rejected := causeOf(err)
	if !rejected {
		return
	}
	r.rejections.Record(c.Cause, fmt.Errorf("redis %s: %w", op, err))
	r.mu.Lock()
	defer r.mu.Unlock()
	if c.outage {
		r.stale.Store(true)
	}
	r.startProbe()
}

func (r *Client) recordResponse() {
	r.handshakes.responded.Store(true)
	r.mu.Lock()
	r.failures = 0
	recovered := r.down.Swap(false)
	r.mu.Unlock()
	if recovered {
		r.metrics.up.Set(1)
		r.log.Info("redis is reachable again")
	}
}

func (r *Client) recordFailure(err error) {
	_, rejected := causeOf(err)
	r.silent.Store(!rejected)
	r.mu.Lock()
	r.failures++
	lost := r.failures >= maxFailures && !r.closed && !r.down.Load()
	if lost {
		r.down.Store(true)
		r.startProbe()
	}
	r.mu.Unlock()
	if lost {
		r.metrics.up.Set(0)
		r.metrics.outages.Inc()
		r.log.Warn("redis is unreachable, continuing without it", "error", err)
	}
}

// startProbe starts the probe unless it runs. The caller must hold r.mu.
func (r *Client) startProbe() {
	if !r.probing && !r.closed {
		r.probing = true
		r.wg.Go(r.probe)
	}
}

// probe checks Redis until it is reachable and rejects nothing. This keeps a problem visible on a
// node without traffic, and finds those of a server that was down when the node started. It
// replaces connections that have failed as soon as new ones work.
func (r *Client) probe() {
	for wait := minProbeWait; ctxwait.Sleep(r.ctx, wait); wait = min(2*wait, maxProbeWait) {
		failed := r.check(r.ctx) != nil
		if failed || r.stale.Load() {
			r.replaceConnections()
		}
		if !failed && r.endProbe() {
			return
		}
	}
}

// endProbe reports whether the probe may end. It may not if Redis was lost again after its check,
// or the connections are still to be replaced.
func (r *Client) endProbe() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.probing = r.down.Load() || r.stale.Load()
	return !r.probing
}
