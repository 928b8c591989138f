package dispatch

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/persistence"
)

// Actors is the part of actor.Registry that a Dispatcher uses.
type Actors interface {
	Execute(ctx context.Context, r *conversation.Request) (conversation.Result, error)
	Epoch(convo, caller string) (epoch int64, member, ok bool)
	Load(ctx context.Context, convo string) error
	Has(convo string) bool
	Each(f func(convo string))
	Release(ctx context.Context, convos []string) error
	ReleaseWhere(ctx context.Context, match func(convo string) bool) error
	ReleaseClaim(ctx context.Context, convo string) error
}

// Store is the part of persistence.Store that a Dispatcher uses.
type Store interface {
	ExecuteDirect(ctx context.Context, r *conversation.Request, env conversation.Env) (conversation.Result, error)
	Epoch(ctx context.Context, convo, caller string) (int64, error)
	RequestRelease(ctx context.Context, ownerSession, convo string) error
}

// Cluster provides the state of the cluster.
type Cluster interface {
	// Owner returns the node that should own a conversation according to the ring, and
	// whether that is this node. ok is false if the ring is empty, or if that node does
	// not serve the conversation with an actor.
	Owner(convo string) (owner persistence.Owner, self, ok bool)
	// Draining reports whether this node is leaving the cluster.
	Draining() bool
	// Invalidate deletes the lease of a conversation if its owner is still session. Call
	// it when the node of session does not own the conversation.
	Invalidate(convo, session string)
}

// Peers calls other nodes. It is implemented by [transport.Client].
type Peers interface {
	Call(ctx context.Context, node, address string, r transport.Request) (transport.Response, error)
}

// Config configures a Dispatcher. Store, Policy, Session and Logger are required.
type Config struct {
	Node   string // the name of this node
	Store  Store
	Policy conversation.Policy
	Flags  Flags
	// Session returns the id of this node's session, or "" while there is none.
	Session func() string
	// Trusted reports whether state that was loaded under that session is still valid. If nil, it
	// always is.
	Trusted func() bool
	// Renewed reports whether another session was renewed after since. If nil, every session counts
	// as renewed.
	Renewed func(session string, since time.Time) bool
	Logger  *slog.Logger
	// Registerer registers the metrics. If nil, they are not exported.
	Registerer prometheus.Registerer
	// Cluster and Peers are nil if there are no other nodes.
	Cluster Cluster
	Peers   Peers
	// RequestContext returns the id and the W3C traceparent of the client's request that
	// ctx belongs to. It may be nil.
	RequestContext func(ctx context.Context) (requestID, traceparent string)
	// TracerProvider records a span for each attempt. If nil, tracing is off.
	TracerProvider trace.TracerProvider
}

// singleNode is the Cluster of a single node.
type singleNode struct{}

func (singleNode) Owner(string) (persistence.Owner, bool, bool) {
	return persistence.Owner{}, true, true
}
func (singleNode) Draining() bool            { return false }
func (singleNode) Invalidate(string, string) {}

// Dispatcher executes requests wherever their conversations are served. All methods
// are safe for concurrent use.
type Dispatcher struct {
	cfg     Config
	log     *slog.Logger
	actors  Actors
	flags   atomic.Pointer[Flags]
	bypass  bypass
	owners  ownerCache
	metrics *metrics
	tracer  trace.Tracer // nil if tracing is off
}

// New returns a Dispatcher. SetActors must be called before its first request.
func New(cfg Config) *Dispatcher {
	if cfg.Cluster == nil {
		cfg.Cluster = singleNode{}
	}
	if cfg.Trusted == nil {
		cfg.Trusted = func() bool { return true }
	}
	if cfg.Renewed == nil {
		cfg.Renewed = func(string, time.Time) bool { return true }
	}
	d := &Dispatcher{cfg: cfg, log: cfg.Logger.With("component", "delivery"), metrics: newMetrics(cfg.Registerer)}
	d.flags.Store(&cfg.Flags)
	if cfg.TracerProvider != nil {
		d.tracer = cfg.TracerProvider.Tracer("catbird/delivery")
	}
	return d
}

// SetActors sets the actors of this node. They are created after the Dispatcher,
// because they need its UsesActor.
func (d *Dispatcher) SetActors(a Actors) { d.actors = a }

// UsesActor reports whether a conversation is served by an actor, here or on another
// node.
func (d *Dispatcher) UsesActor(convo string) bool {
	return d.flags.Load().Covers(convo) && !d.bypass.has(convo)
}

// ReleaseRequested releases conversations that nodes have requested through the
// database because they cannot reach this one. For a minute, they are served directly
// on the database.
func (d *Dispatcher) ReleaseRequested(ctx context.Context, convos []string) {
	for _, convo := range convos { // before the first release, which may be slow
		d.bypass.add(convo)
		d.metrics.releaseRequests.WithLabelValues("granted").Inc()
	}
	for _, convo := range convos {
		d.log.Info("releasing a conversation that another node has requested through the database", "convo", convo)
		if err := d.actors.ReleaseClaim(ctx, convo); err != nil {
			d.log.Warn("conversation not released", "convo", convo, "error", err)
		}
	}
}
