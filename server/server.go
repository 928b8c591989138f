package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/cluster"
	"catbird/cluster/transport"
	"catbird/events"
	"catbird/internal/shutdown"
	"catbird/persistence/redis"
	"catbird/server/config"
	"catbird/server/telemetry"
)

// Options configure a Server. Logger is required. New completes and checks Config.
type Options struct {
	Config config.Config
	Logger *slog.Logger
	// Version is shown to operators; "" is the version of the build.
	Version string
	// Store is an open store that several nodes of this process share. Stop does not
	// close it. nil: the node opens the store that Config names.
	Store Store
	// Listen opens the two ports; nil uses net.ListenConfig.
	Listen func(ctx context.Context, network, address string) (net.Listener, error)
	// Documents fetches DID documents; nil connects to public addresses only.
	Documents http.RoundTripper
	// UnreadInterval is how often stored unread counts are updated; 0 is the default of package actor.
	UnreadInterval time.Duration
}

// Server is one node. Its methods may be called from any goroutine.
type Server struct {
	cfg     config.Config
	log     *slog.Logger
	version string
	listen  func(ctx context.Context, network, address string) (net.Listener, error)

	credentials *transport.Credentials // of this node, for the internal port
	registry    *prometheus.Registry
	traces      *telemetry.Traces
	store       Store
	redis       *redis.Client // nil without REDIS_URL
	events      *events.Hub
	published   *events.Store // store, for everything that clients change or read
	cluster     *cluster.Cluster
	cleaner     *cleaner
	probe       *probe
	api         http.Handler // for clients
	admin       http.Handler // for operators
	metrics     http.Handler

	clients  *listener
	internal *listener

	hooks         *shutdown.Hooks
	state         atomic.Int32
	databaseReady atomic.Bool   // the schema is the one that this version needs
	ready         chan struct{} // closed when the node is ready for the first time
	drain         sync.Once
	killed        atomic.Bool
	failed        chan error // errors that end Run; one from each listener and one from start
}

// State is a phase in the life of a node; see the package comment.
type State int32

// The states of a node, in their order.
const (
	Joining State = iota
	Ready
	Leaving
	Gone
)

// String returns the state as operators see it.
func (s State) String() string {
	switch s {
	case Joining:
		return "joining"
	case Ready:
		return "ready"
	case Leaving:
		return "leaving"
	default:
		return "gone"
	}
}

// New builds a node. It opens the store, but does not need a database that
// responds; the embedded database is locked for this process. Stop releases
// everything, also without Start.
func New(ctx context.Context, opts Options) (*Server, error) {
	cfg := opts.Config
	if err := cfg.Complete(); err != nil {
		return nil, err
	}
	check := cfg.Check
	if opts.Store != nil {
		check = cfg.CheckShared
	}
	if err := check(); err != nil {
		return nil, err
	}
	log := opts.Logger.With("component", "app")
	s := &Server{
		cfg: cfg, log: log, version: opts.Version, listen: opts.Listen, store: opts.Store,
		hooks: shutdown.New(log), ready: make(chan struct{}), failed: make(chan error, 3),
	}
	if s.version == "" {
		s.version = telemetry.Version()
	}
	if s.listen == nil {
		s.listen = (&net.ListenConfig{}).Listen
	}
	if err := s.build(ctx, opts); err != nil {
		return nil, errors.Join(err, s.hooks.Run(ctx))
	}
	return s, nil
}

// Run starts the node, serves until ctx ends or the node fails, and stops it.
func (s *Server) Run(ctx context.Context) error {
	if err := s.Start(ctx); err != nil {
		return err
	}
	var failure error
	select {
	case <-ctx.Done():
	case failure = <-s.failed:
	case <-s.cluster.Members.Evicted():
		failure = fmt.Errorf("another node uses the name of this one: %w", s.cluster.Members.Err())
	}
	if failure != nil {
		s.log.Error("node must stop", "error", failure)
	}
	return errors.Join(failure, s.Stop(context.WithoutCancel(ctx)))
}

// Addr returns the address of the client port, "" before Start.
func (s *Server) Addr() string { return s.clients.addr() }

// InternalAddr returns the address of the internal port, "" before Start.
func (s *Server) InternalAddr() string { return s.internal.addr() }

// Ready is closed when the node is ready for the first time.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// State returns the current state.
func (s *Server) State() State { return State(s.state.Load()) }
