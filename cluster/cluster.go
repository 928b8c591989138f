package cluster

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/trace"

	"catbird/actor"
	"catbird/cluster/admission"
	"catbird/cluster/dispatch"
	"catbird/cluster/lease"
	"catbird/cluster/membership"
	"catbird/cluster/ring"
	"catbird/cluster/session"
	"catbird/cluster/transport"
	"catbird/cluster/verdict"
	"catbird/conversation"
	"catbird/internal/ctxwait"
	"catbird/internal/shutdown"
	"catbird/persistence"
	"catbird/persistence/redis"
)

const (
	// maxStoreTimeout bounds each call that an actor makes to the database.
	maxStoreTimeout = 5 * time.Second
	// handoffPollInterval is how often a draining node checks whether all its
	// conversations have moved.
	handoffPollInterval = 10 * time.Millisecond
	// killTimeout is how long Kill waits for gossip to stop.
	killTimeout = time.Second
)

// Config configures a Cluster. Node, Version, Store, SessionTTL and Logger are
// required.
type Config struct {
	Node    string // unique in the cluster, and the same after each restart
	Version string
	Store   persistence.Store
	Policy  conversation.Policy
	Flags   dispatch.Flags
	// Actors holds the limits of the actors. New sets the other fields.
	Actors actor.Config
	// SessionTTL is how long a node that has stopped keeps its conversations.
	SessionTTL time.Duration

	// Redis connects the nodes of a cluster. If nil, this node is the only one, and
	// the next five fields are not used.
	Redis       *redis.Client
	Label       string                 // separates clusters that share Redis or a network
	Credentials *transport.Credentials // authenticate this node, and verify others
	// Gossip holds the addresses and keys of gossip. New sets the other fields.
	Gossip membership.Config
	// HandoffConcurrency is how many batches of conversations move to other nodes
	// at the same time.
	HandoffConcurrency int
	// OnExcluded is called when this node stops serving because the cluster uses another database.
	// It must not block, and may be nil.
	OnExcluded func()
	// RecheckDatabase is called while members use another database, to have its identity read again.
	// It must not block, and may be nil.
	RecheckDatabase func()
	// Monitor holds the settings that must agree, and how to request them. New sets the other fields.
	Monitor verdict.Config

	// RequestContext returns the request id and the W3C traceparent to send along
	// when a request continues on another node.
	RequestContext func(ctx context.Context) (requestID, traceparent string)
	TracerProvider trace.TracerProvider // nil if tracing is off
	Logger         *slog.Logger
	Registerer     prometheus.Registerer // if nil, the metrics are not exported
}

// Cluster is this node's part of the cluster. Its methods are safe for concurrent use.
type Cluster struct {
	Dispatcher *dispatch.Dispatcher // runs requests here, on other nodes or on the database
	Actors     *actor.Registry      // the conversations that this node serves
	Session    *session.Manager
	Members    *membership.Gossip // in a cluster of one, this node alone
	Ring       *ring.Ring
	Server     *transport.Server // serves requests of other nodes; nil in a cluster of one
	Monitor    *verdict.Monitor  // finds what is wrong with the cluster; nil in a cluster of one

	cfg Config
	log *slog.Logger

	// These are nil in a cluster of one.
	guard  *admission.Guard
	owners *redis.Leases
	leases *lease.Manager
	client *transport.Client

	address  string // of the internal port
	draining atomic.Bool
	killed   atomic.Bool

	stateMu  sync.Mutex // serializes the changes of the state that gossip announces
	admitted bool       // guarded by stateMu

	hooks         *shutdown.Hooks
	backgroundCtx context.Context // canceled to stop the background goroutines
	background    sync.WaitGroup
}

// New returns a node that does not take part in the cluster yet. Call SetAddress
// and Start next. Stop releases its resources, even if it was never started.
func New(cfg Config) (*Cluster, error) {
	c := &Cluster{cfg: cfg, log: cfg.Logger.With("component", "cluster"), hooks: shutdown.New(cfg.Logger)}
	if err := c.build(); err != nil {
		return nil, errors.Join(err, c.Stop(context.Background()))
	}
	return c, nil
}

func (c *Cluster) build() error {
	cfg := &c.cfg
	c.Session = session.NewManager(session.Config{
		Store: cfg.Store, Node: cfg.Node, TTL: cfg.SessionTTL, Logger: cfg.Logger, Registerer: cfg.Registerer,
	})
	c.hooks.Add("session", 0, c.endSession)

	dispatchConfig := dispatch.Config{
		Node: cfg.Node, Store: cfg.Store, Policy: cfg.Policy, Flags: cfg.Flags, Cluster: c,
		Session: c.sessionID, Trusted: c.Session.Trusted, Renewed: c.Session.RenewedSince,
		RequestContext: cfg.RequestContext, TracerProvider: cfg.TracerProvider, Logger: cfg.Logger, Registerer: cfg.Registerer,
	}
	actorConfig := cfg.Actors
	actorConfig.Store, actorConfig.Sessions, actorConfig.Policy = cfg.Store, sessionAdapter{c.Session}, cfg.Policy
	// An actor that waits longer than the session's TTL has lost its conversation.
	actorConfig.StoreTimeout = min(maxStoreTimeout, cfg.SessionTTL)
	actorConfig.Traced, actorConfig.Logger, actorConfig.Registerer = cfg.TracerProvider != nil, cfg.Logger, cfg.Registerer

	if err := c.buildRing(); err != nil {
		return err
	}
	if cfg.Redis != nil {
		if err := c.connect(); err != nil {
			return err
		}
		dispatchConfig.Peers, actorConfig.Lease = c, c.leases
	}
	c.Dispatcher = dispatch.New(dispatchConfig)
	actorConfig.UsesActor = c.Dispatcher.UsesActor
	c.Actors = actor.NewRegistry(actorConfig)
	c.hooks.Add("actors", 0, c.Actors.Stop)
	c.Dispatcher.SetActors(c.Actors)
	c.Session.OnReleaseRequested(c.Dispatcher.ReleaseRequested)
	c.Session.OnLost(c.dropSession)
	if cfg.Redis != nil {
		c.Server = transport.NewServer(transport.ServerConfig{Handler: c.Dispatcher, Serves: c.servesNode, Logger: cfg.Logger, Registerer: cfg.Registerer})
	}
	run, cancel := context.WithCancelCause(context.Background())
	c.backgroundCtx = run
	c.hooks.Add("handoff", 0, func(ctx context.Context) error {
		cancel(errors.New("node is stopping"))
		return ctxwait.Group(ctx, &c.background)
	})
	return nil
}

// dropSession drops the actors and the leases of a session that has ended.
func (c *Cluster) dropSession(s *session.Session) {
	c.Actors.DropSession(s)
	if c.leases != nil {
		c.leases.Ended(s.ID())
	}
}

// connect creates the components that find and call other nodes.
func (c *Cluster) connect() (err error) {
	cfg := &c.cfg
	c.guard, err = admission.New(admission.Config{
		Members: c.Members, Sessions: c.Session, OnChange: c.setAdmitted, Recheck: c.recheckDatabase,
		Logger: cfg.Logger, Registerer: cfg.Registerer,
	})
	if err != nil {
		return fmt.Errorf("configuring admission: %w", err)
	}
	monitor := cfg.Monitor
	monitor.Store, monitor.Members, monitor.Session, monitor.Renewed = cfg.Store, c.Members, c.sessionID, c.Session.RenewedSince
	monitor.Logger, monitor.Registerer = cfg.Logger, cfg.Registerer
	if c.Monitor, err = verdict.New(monitor); err != nil {
		return fmt.Errorf("configuring the monitor: %w", err)
	}
	c.owners = redis.NewLeases(redis.LeasesConfig{Redis: cfg.Redis, Label: cfg.Label, Registerer: cfg.Registerer})
	c.leases = lease.NewManager(lease.ManagerConfig{
		Store: c.owners, Node: cfg.Node, Address: func() string { return c.address }, TTL: cfg.SessionTTL,
		Session: c.sessionID, SinceRenewal: c.Session.SinceRenewal, Live: c.Session.Live,
		Claims: func(yield func(string, string, int64) bool) { c.Actors.EachClaim(yield) },
		Logger: cfg.Logger, Registerer: cfg.Registerer,
	})
	c.hooks.Add("leases", 0, c.leases.Stop)
	c.hooks.Add("gossip", 0, c.leaveGossip)
	c.client = transport.NewClient(transport.ClientConfig{Credentials: cfg.Credentials, Logger: cfg.Logger, Registerer: cfg.Registerer})
	c.hooks.Add("connections to other nodes", 0, c.client.Close)
	return nil
}

func (c *Cluster) buildRing() (err error) {
	var reg prometheus.Registerer // a cluster of one has no metrics about other nodes
	if c.cfg.Redis != nil {
		reg = c.cfg.Registerer
	}
	gossip := c.cfg.Gossip
	gossip.Name, gossip.Version, gossip.Label = c.cfg.Node, c.cfg.Version, c.cfg.Label
	gossip.ActorsEnabled, gossip.RolloutPercent = c.cfg.Flags.ActorSystem, c.cfg.Flags.RolloutPercent
	gossip.Logger, gossip.Registerer = c.cfg.Logger, reg
	gossip.Discover = func(ctx context.Context) []string { return c.Monitor.GossipAddresses(ctx) }
	if c.Members, err = membership.New(gossip); err != nil {
		return fmt.Errorf("configuring gossip: %w", err)
	}
	c.Ring = ring.New(ring.Config{Node: c.cfg.Node, Logger: c.cfg.Logger, Registerer: reg})
	return nil
}

// SetAddress sets the host:port at which other nodes reach the internal port. Call
// it before Start.
func (c *Cluster) SetAddress(address string) error {
	c.address = address
	if c.cfg.Redis != nil {
		c.Session.SetAddress(address)
	}
	return c.Members.SetInternalAddress(address)
}

// Start begins a session, joins the other nodes and waits until this node may own
// conversations, which it may not while the cluster uses another database, or while it cannot meet an older
// node. ctx only bounds Start. The node remains in the cluster until Stop is called.
func (c *Cluster) Start(ctx context.Context) error {
	if err := c.Session.Start(ctx); err != nil {
		return fmt.Errorf("starting the session: %w", err)
	}
	if c.cfg.Redis != nil {
		c.leases.Start()
		c.background.Go(func() { c.Monitor.Run(c.backgroundCtx) })
		if err := c.Members.Start(ctx); err != nil {
			return fmt.Errorf("joining the cluster: %w", err)
		}
		if err := c.Monitor.AwaitOthers(ctx); err != nil {
			return err
		}
		if err := c.awaitAdmission(ctx); err != nil {
			return err
		}
	} else {
		c.setAdmitted(true)
	}
	ready := c.peers().Ready()
	if c.cfg.Redis == nil {
		ready = []string{c.cfg.Node} // even if it is drained now, because this ring never changes
	}
	if _, err := c.Ring.Set(ready); err != nil {
		return fmt.Errorf("building the ring: %w", err)
	}
	if c.cfg.Redis != nil {
		c.background.Go(func() { _ = c.Ring.Follow(c.backgroundCtx, c.guard) }) // returns only when canceled
		c.background.Go(c.handOff)
	}
	return nil
}

// handOff moves conversations to other nodes when the ring changes, and when the
// members change: a node that crashed and restarted quickly is in the same ring,
// but others have taken over its conversations.
func (c *Cluster) handOff() {
	changed := make(chan struct{}, 1)
	defer c.Ring.SubscribeTo(changed)()
	defer c.Members.SubscribeTo(changed)()
	c.Dispatcher.Handoff(c.backgroundCtx, changed, c.cfg.HandoffConcurrency)
}

// Drain asks the other nodes to take over this node's conversations. It does not wait; use
// AwaitHandoff for that. Until Stop or Undrain is called, the node keeps serving requests but loads no more
// conversations.
func (c *Cluster) Drain() { c.changeState(func() { c.draining.Store(true) }) }

// Undrain undoes Drain. The node enters the ring as a new node does, and others hand conversations to it.
func (c *Cluster) Undrain() { c.changeState(func() { c.draining.Store(false) }) }

// changeState calls change, and announces the state that results.
func (c *Cluster) changeState(change func()) {
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	change()
	switch {
	case c.draining.Load():
		c.Members.SetState(membership.Leaving)
	case c.admitted:
		c.Members.SetState(membership.Ready)
	default:
		c.Members.SetState(membership.Joining)
	}
}

// AwaitHandoff waits until other nodes have taken over this node's conversations,
// no other node is ready, or ctx is done. Stop releases the rest.
func (c *Cluster) AwaitHandoff(ctx context.Context) {
	t := time.NewTicker(handoffPollInterval)
	defer t.Stop()
	for c.Actors.Active() > 0 && c.othersReady() {
		select {
		case <-t.C:
		case <-ctx.Done():
			return
		}
	}
}

func (c *Cluster) othersReady() bool {
	for _, name := range c.peers().Ready() {
		if name != c.cfg.Node {
			return true
		}
	}
	return false
}

// Stop shuts down the handoff, the actors, the connections to other nodes, gossip, the leases and
// the session, in that order. The actors finish their queued requests and release their
// conversations. The caller must stop sending requests first.
func (c *Cluster) Stop(ctx context.Context) error { return c.hooks.Run(ctx) }

func (c *Cluster) leaveGossip(ctx context.Context) error {
	if !c.killed.Load() {
		c.Members.Leave(ctx)
	}
	return c.Members.Stop(ctx)
}

func (c *Cluster) endSession(ctx context.Context) error {
	if c.killed.Load() {
		c.Session.Kill()
		return nil
	}
	return c.Session.Stop(ctx)
}

// Kill stops the node as SIGKILL would: connections break, and the other nodes, Redis and the
// database are not notified. It is for tests and demonstrations. Call Stop afterwards to release
// resources.
func (c *Cluster) Kill() {
	c.killed.Store(true)
	c.draining.Store(true)
	canceled, cancel := context.WithCancelCause(context.Background())
	cancel(errors.New("node was killed"))
	if c.cfg.Redis != nil {
		_ = c.Server.Stop(canceled)  // its connections are broken already
		_ = c.client.Close(canceled) // breaks its connections, because the context is canceled
		_ = c.cfg.Redis.Close()
		ctx, cancel := context.WithTimeout(context.Background(), killTimeout)
		defer cancel()
		_ = c.Members.Stop(ctx)
	}
	c.Actors.Kill()
}

// FindLease returns the owner of a conversation according to Redis, and whether its
// session is alive.
func (c *Cluster) FindLease(ctx context.Context, convo string) (owner persistence.Owner, live bool, err error) {
	if c.owners == nil {
		return persistence.Owner{}, false, nil
	}
	return c.owners.Find(ctx, convo)
}

// SetFlags changes which conversations this node serves with actors. The other nodes
// are notified first, so that they stop sending requests that it would refuse.
func (c *Cluster) SetFlags(ctx context.Context, f dispatch.Flags) error {
	c.Members.SetFlags(f.ActorSystem, f.RolloutPercent)
	return c.Dispatcher.SetFlags(ctx, f)
}

// Owner implements [dispatch.Cluster].
func (c *Cluster) Owner(convo string) (owner persistence.Owner, self, ok bool) {
	name, ok := c.Ring.Table().Owner(convo)
	if !ok || name == c.cfg.Node {
		return persistence.Owner{}, ok, ok
	}
	m, ok := c.Members.View().Member(name)
	if !ok || !(dispatch.Flags{ActorSystem: m.ActorsEnabled, RolloutPercent: m.RolloutPercent}).Covers(convo) {
		return persistence.Owner{}, false, false
	}
	return persistence.Owner{Node: name, Address: m.InternalAddress}, false, true
}

// Call implements [dispatch.Peers].
func (c *Cluster) Call(ctx context.Context, node, address string, r transport.Request) (transport.Response, error) {
	if !c.guard.Shares(node, address) {
		return transport.Response{}, fmt.Errorf("%w: %w", transport.ErrUnreachable, errOtherDatabase)
	}
	return c.client.Call(ctx, node, address, r)
}

// Draining implements [dispatch.Cluster].
func (c *Cluster) Draining() bool { return c.draining.Load() }

// Invalidate implements [dispatch.Cluster].
func (c *Cluster) Invalidate(convo, session string) { c.leases.Release(session, []string{convo}) }

func (c *Cluster) sessionID() string {
	if s := c.Session.Current(); s != nil {
		return s.ID()
	}
	return ""
}

// sessionAdapter adapts the manager to [actor.Sessions], whose sessions are an interface.
type sessionAdapter struct{ *session.Manager }

// Current returns the node's session, or nil while there is none.
func (s sessionAdapter) Current() actor.Session {
	if c := s.Manager.Current(); c != nil {
		return c
	}
	return nil // not an interface that holds a nil pointer
}
