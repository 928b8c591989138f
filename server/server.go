package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"catbird/cluster"
	"catbird/cluster/transport"
	"catbird/events"
	"catbird/internal/shutdown"
	"catbird/persistence/blob"
	"catbird/persistence/redis"
	"catbird/server/config"
	"catbird/server/decisions"
	"catbird/server/erasure"
	"catbird/server/eviction"
	"catbird/server/files"
	"catbird/server/jobs"
	"catbird/server/rollout"
	"catbird/server/telemetry"
)

// Options configure a Server. Logger is required. New completes and checks Config.
type Options struct {
	Config config.Config
	Logger *slog.Logger
	// Version is shown to operators. It defaults to the version of the build.
	Version string
	// Store is an open store shared by several nodes in this process. Stop does not close it. If
	// nil, the node opens the database in Config.
	Store Store
	// Listen opens the ports. It defaults to net.ListenConfig.Listen.
	Listen func(ctx context.Context, network, address string) (net.Listener, error)
	// App is the chat app that the node serves under SERVICE_DOMAIN. It may be nil.
	App fs.FS
	// DIDTransport fetches DID documents. The default connects only to public addresses.
	DIDTransport http.RoundTripper
	// CPUBacklog returns how long goroutines wait for a CPU. It is nil if the node shares its process.
	CPUBacklog func() time.Duration
	// UnreadInterval is how often stored unread counts are updated. 0 selects the default.
	UnreadInterval time.Duration
	// ModerationInterval is how often bans, usage and undelivered reports are read. 0 selects the default.
	ModerationInterval time.Duration
	// CleanupDelay postpones the first deletion of expired rows, which otherwise happens within a minute.
	CleanupDelay time.Duration
	// FilesInterval is how often the store for files is checked. 0 selects the default.
	FilesInterval time.Duration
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
	db          database
	redis       *redis.Client // nil without REDIS_URL
	events      *events.Hub
	store       *events.Store // wraps db and publishes each change
	push        pushState
	cluster     *cluster.Cluster
	files       *files.Guard // nil if uploads are refused
	blobs       blob.Store   // files, or a nil interface
	blobDir     *blob.Dir    // nil unless blobs is a directory
	transfers   *transfers   // nil unless the files are in a directory
	cleaner     *cleaner
	fileCleaner *fileCleaner
	evictor     *eviction.Evictor // nil unless the default retention of the database is a year
	eraser      *erasure.Eraser
	record      *decisions.Keeper
	recorded    bool // the record has a place
	moderator   *moderator
	share       *rollout.Keeper
	judge       *rollout.Judge
	jobs        *jobs.Runner
	wake        signals
	probe       *dbProbe
	storage     *storageMonitor
	diagnosis   *diagnosis
	api         http.Handler // for clients
	admin       http.Handler // for operators
	metrics     http.Handler

	clients  *listener
	internal *listener
	site     siteState

	noMessageRecords atomic.Bool // see findMessageRecords
	recordUnread     atomic.Bool // see loadBans
	filesGone        atomic.Bool // see sampleFiles

	hooks         *shutdown.Hooks
	state         atomic.Int32  // never Leaving; see State
	databaseReady atomic.Bool   // the schema has been migrated, and the bans have been read
	ready         chan struct{} // closed when the node is ready for the first time
	drain         drainState
	killed        atomic.Bool
	failed        chan error // fatal errors for Run: at most one per listener and one from start
}

// State is a phase in the life of a node; see the package comment.
type State int32

// The states of a node, in order.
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

// New builds a node and opens its store. PostgreSQL does not have to be reachable yet. An embedded
// database is locked for this process. Call Stop to release all resources, even if Start was never
// called.
func New(ctx context.Context, opts Options) (*Server, error) {
	cfg := opts.Config
	if err := cfg.Complete(); err != nil {
		return nil, err
	}
	check := cfg.Check
	if opts.Store != nil {
		check = cfg.CheckWithSharedStore
	}
	if err := check(); err != nil {
		return nil, err
	}
	log := opts.Logger.With("component", "app")
	s := &Server{
		cfg: cfg, log: log, version: opts.Version, listen: opts.Listen,
		hooks: shutdown.New(log), ready: make(chan struct{}), failed: make(chan error, 5),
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

// Run starts the node, serves until ctx is done or the node fails, and stops it.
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

// Addr returns the address of the client port, or "" before Start.
func (s *Server) Addr() string { return s.clients.addr() }

// InternalAddr returns the address of the internal port, or "" before Start.
func (s *Server) InternalAddr() string { return s.internal.addr() }

// GossipAddr returns the address at which other nodes join this one, once it is ready.
func (s *Server) GossipAddr() string { return s.cluster.Members.View().Self().GossipAddress }

// Ready returns a channel that is closed when the node first becomes ready.
func (s *Server) Ready() <-chan struct{} { return s.ready }

// State returns the current state. A node is joining again while its cluster uses another database.
func (s *Server) State() State {
	state := State(s.state.Load())
	if state != Gone && s.drain.active.Load() {
		return Leaving
	}
	if state == Ready && !s.cluster.Admitted() {
		return Joining
	}
	return state
}
