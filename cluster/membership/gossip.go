package membership

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"catbird/internal/ctxwait"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"
)

// Config configures Gossip. Name and Logger are required.
type Config struct {
	// Name is the node's name: unique in the cluster, and the same after a restart.
	Name string
	// BindHost is the address to listen on, an IP address or a host name; "" means
	// all addresses. BindPort is used for UDP and TCP; 0 selects a free port.
	BindHost string
	BindPort int
	// Advertise is the host or host:port at which others reach this node. "" means
	// BindHost, or the first private address if that is all addresses.
	Advertise string
	// InternalAddress is the host:port of the node's internal port.
	InternalAddress string
	// Join lists nodes to join, host or host:port. A DNS name means all its
	// addresses and is resolved again for each attempt.
	Join []string
	// Discover returns further addresses to join, as ip:port. It is called for each attempt, and may be nil.
	Discover func(context.Context) []string
	// Keys encrypt gossip. The first one encrypts, all of them decrypt. Without keys,
	// gossip is not encrypted.
	Keys [][]byte
	// Label separates clusters that share a network; at most 255 bytes.
	Label string
	// Service separates clusters that share their keys and their label, but not their database.
	Service string

	Version        string
	ActorsEnabled  bool
	RolloutPercent int

	// Resolver resolves host names; nil means the system's resolver.
	Resolver Resolver
	// RejoinInterval is how often a node that sees others looks for members that it
	// has lost; 0 means every 30 s.
	RejoinInterval time.Duration

	Logger     *slog.Logger
	Registerer prometheus.Registerer // if nil, the metrics are not exported

	// network replaces the system's network in tests.
	network network
	// transport wraps the node's transport in tests that inject faults.
	transport func(memberlist.NodeAwareTransport) memberlist.NodeAwareTransport
}

const (
	defaultRejoinInterval = 30 * time.Second
	// updateTimeout bounds how long the library waits until an update is sent. The
	// update is sent in any case.
	updateTimeout = 100 * time.Millisecond
	// leaveTimeout covers a round of gossip. In a small cluster, the library would go on to repeat the message.
	leaveTimeout = probeInterval * 3 / 2
)

// Gossip is this node's membership in the cluster. Its methods are safe for concurrent use.
//
// In the gossip protocol, a node uses its name with a random suffix, a new one for
// each incarnation. Without the suffix, the library would refuse a node that restarts
// at another address until its previous incarnation has left. The node's name and
// start are part of its metadata.
type Gossip struct {
	Notifier
	cfg        Config
	log        *slog.Logger
	metrics    *metrics
	gossipName string // name and suffix

	lifecycle sync.Mutex // serializes Start, Leave and Stop
	list      atomic.Pointer[memberlist.Memberlist]
	cancel    context.CancelFunc
	wg        sync.WaitGroup
	left      atomic.Bool
	stopped   bool // guarded by lifecycle

	// mu is locked in the library's callbacks, which run under the library's locks.
	// Never call the library while holding it.
	mu           sync.Mutex
	self         incarnation
	incarnations map[string]incarnation     // of other nodes, by gossip name
	lost         map[string]time.Time       // gossip addresses of nodes that vanished without leaving
	pings        map[nonce]chan incarnation // pings awaiting a response
	reported     map[string]int             // subscriptions of other nodes, by gossip name

	subscriptions atomic.Uint32 // of this node

	metadata        atomic.Pointer[[]byte] // self, encoded
	view            atomic.Pointer[View]
	changed         chan struct{} // incarnations have changed
	metadataChanged chan struct{}
	checkName       chan struct{} // another incarnation may use this node's name
	received        chan ping     // pings to respond to

	pingTimeout time.Duration

	evictOnce sync.Once
	evicted   chan struct{}
	evictErr  error // set before evicted is closed
}

// New checks cfg and returns a membership that has not started. Until Start, its view
// holds this node alone.
func New(cfg Config) (*Gossip, error) {
	if cfg.Resolver == nil {
		cfg.Resolver = systemResolver
	}
	if cfg.network == nil {
		cfg.network = systemNetwork{}
	}
	if cfg.RejoinInterval <= 0 {
		cfg.RejoinInterval = defaultRejoinInterval
	}
	g := &Gossip{
		cfg: cfg,
		log: cfg.Logger.With("component", "cluster"),
		self: incarnation{unconfirmed: true, Member: Member{
			Name:            cfg.Name,
			Started:         incarnationStart(time.Now()),
			State:           Joining,
			InternalAddress: cfg.InternalAddress,
			ActorsEnabled:   cfg.ActorsEnabled,
			RolloutPercent:  cfg.RolloutPercent,
			Version:         cfg.Version,
			Service:         xxhash.Sum64String(cfg.Service),
		}},
		incarnations:    map[string]incarnation{},
		lost:            map[string]time.Time{},
		pings:           map[nonce]chan incarnation{},
		reported:        map[string]int{},
		changed:         make(chan struct{}, 1),
		metadataChanged: make(chan struct{}, 1),
		checkName:       make(chan struct{}, 1),
		received:        make(chan ping, maxQueuedPings),
		evicted:         make(chan struct{}),

		pingTimeout: defaultPingTimeout,
	}
	if err := g.check(); err != nil {
		return nil, err
	}
	var suffix [4]byte
	_, _ = rand.Read(suffix[:]) // never fails
	g.gossipName = cfg.Name + "~" + hex.EncodeToString(suffix[:])
	g.metrics = newMetrics(cfg.Registerer, g.health)
	g.encodeLocked()
	g.rebuildView()
	return g, nil
}

func (g *Gossip) check() error {
	if err := g.self.check(); err != nil {
		return fmt.Errorf("gossip: %w", err)
	}
	if len(g.cfg.Label) > memberlist.LabelMaxSize {
		return fmt.Errorf("gossip: the label is longer than %d bytes", memberlist.LabelMaxSize)
	}
	for i, key := range g.cfg.Keys {
		if !validKeySize(len(key)) {
			return fmt.Errorf("gossip: key %d has %d bytes, must have 16, 24 or 32", i+1, len(key))
		}
	}
	for _, address := range g.cfg.Join {
		if _, _, err := splitAddress(address, 1); err != nil {
			return fmt.Errorf("gossip: address to join %q: %w", address, err)
		}
	}
	return nil
}

// Start listens, tries once to join the other nodes, and verifies that no other node
// uses this node's name; if one does, it returns a *[NameTakenError]. If no node
// responds, Start returns nil: this is a cluster of one, which keeps trying to join in
// the background.
//
// Start takes up to about 6 s if addresses to join do not respond at all. ctx bounds
// Start, not what runs afterwards.
func (g *Gossip) Start(ctx context.Context) error {
	g.lifecycle.Lock()
	defer g.lifecycle.Unlock()
	if g.list.Load() != nil || g.stopped {
		return errors.New("gossip: already started or stopped")
	}
	run, cancel := context.WithCancel(context.Background())
	list, err := g.listen(ctx, run)
	if err != nil {
		cancel()
		return fmt.Errorf("starting gossip: %w", err)
	}
	g.list.Store(list)
	g.cancel = cancel
	g.wg.Go(func() { g.processEvents(run) })
	g.wg.Go(func() { g.publishMetadata(run) })
	if err := g.joinFirst(ctx); err != nil {
		g.leaveLocked(ctx)
		return errors.Join(err, g.stopLocked(ctx))
	}
	g.wg.Go(func() { g.rejoin(run) })
	g.wg.Go(func() { g.watchDuplicates(run) })
	g.log.Info("gossip started", "node", g.cfg.Name, "address", g.View().Self().GossipAddress, "members", len(g.View().Members()))
	return nil
}

// joinFirst makes the first attempt to join, and to confirm the node's name.
func (g *Gossip) joinFirst(ctx context.Context) error {
	g.joinUnknown(ctx)
	if err := ctx.Err(); err != nil {
		return fmt.Errorf("joining: %w", context.Cause(ctx))
	}
	if g.peerCount() == 0 {
		if len(g.cfg.Join) > 0 {
			g.log.Info("no seed node has responded yet; starting alone")
		}
		return nil
	}
	return g.confirmName(ctx)
}

// View returns the current members. It does not block or allocate.
func (g *Gossip) View() *View { return g.view.Load() }

// SetInternalAddress sets Config.InternalAddress, for a node that is assigned its port
// only when it listens.
func (g *Gossip) SetInternalAddress(address string) error {
	if err := checkAddress(address); err != nil {
		return err
	}
	g.updateSelf(func(i *incarnation) { i.InternalAddress = address })
	return nil
}

// SetState publishes the node's state. It does not block. This node's view changes before SetState
// returns, and other nodes' views within about half a second.
func (g *Gossip) SetState(s State) {
	g.updateSelf(func(i *incarnation) { i.State = s })
}

// SetFlags publishes the node's feature flags, as SetState does.
func (g *Gossip) SetFlags(enabled bool, rolloutPercent int) {
	g.updateSelf(func(i *incarnation) { i.ActorsEnabled, i.RolloutPercent = enabled, min(max(rolloutPercent, 0), 100) })
}

// Evicted returns a channel that is closed when this node must stop, because a later incarnation
// with its name responds. Either this node was frozen or cut off until it was replaced, or two
// nodes were given one name while they could not reach each other.
func (g *Gossip) Evicted() <-chan struct{} { return g.evicted }

// Err returns a *[NameTakenError] after Evicted was closed, and nil before.
func (g *Gossip) Err() error {
	select {
	case <-g.evicted:
		return g.evictErr
	default:
		return nil
	}
}

// Leave notifies the other nodes that this node is leaving. It waits up to half a second for the message
// to be sent; nodes that miss it detect the departure themselves. The node responds to gossip
// until Stop is called.
func (g *Gossip) Leave(ctx context.Context) {
	g.lifecycle.Lock()
	defer g.lifecycle.Unlock()
	g.leaveLocked(ctx)
}

func (g *Gossip) leaveLocked(ctx context.Context) {
	list := g.list.Load()
	if list == nil || g.stopped || g.left.Swap(true) {
		return // the library panics if Leave is called after Shutdown
	}
	timeout := leaveTimeout
	if end, ok := ctx.Deadline(); ok {
		timeout = min(timeout, max(time.Until(end), time.Millisecond)) // the library treats 0 as no timeout
	}
	_ = list.Leave(timeout) // fails only by timeout
	g.log.Info("left gossip")
}

// Stop closes the listeners and waits for all goroutines, until ctx is done. Unless Leave was called
// first, the other nodes see a crash. Stop may be called twice, and without Start. The library's
// own goroutines exit about 2 s later.
func (g *Gossip) Stop(ctx context.Context) error {
	g.lifecycle.Lock()
	defer g.lifecycle.Unlock()
	return g.stopLocked(ctx)
}

func (g *Gossip) stopLocked(ctx context.Context) error {
	list := g.list.Load()
	if list == nil || g.stopped {
		g.stopped = true
		return nil
	}
	g.stopped = true
	g.cancel()
	if err := list.Shutdown(); err != nil {
		return fmt.Errorf("stopping gossip: %w", err)
	}
	if err := ctxwait.Group(ctx, &g.wg); err != nil {
		return fmt.Errorf("stopping gossip: %w", err)
	}
	return nil
}

// updateSelf applies f to this node's metadata and publishes the result.
func (g *Gossip) updateSelf(f func(*incarnation)) {
	g.mu.Lock()
	f(&g.self)
	g.encodeLocked()
	g.mu.Unlock()
	g.rebuildView()
	wake(g.metadataChanged)
}

func (g *Gossip) encodeLocked() {
	b := g.self.encode()
	g.metadata.Store(&b)
}

// rebuildView replaces the view if the members have changed.
func (g *Gossip) rebuildView() {
	g.mu.Lock()
	next := NewView(g.self.Name, g.currentLocked())
	old := g.view.Load()
	changed := old == nil || !next.equal(old)
	if changed {
		g.metrics.count(next)
		g.view.Store(next)
	}
	g.mu.Unlock()
	if changed {
		g.WakeAll()
	}
}

// currentLocked returns the incarnation of each name that supersedes the others. For
// this node's name, that is always this one.
func (g *Gossip) currentLocked() []Member {
	current := make(map[string]string, len(g.incarnations)) // gossip names by name
	for gossipName, i := range g.incarnations {
		other, found := current[i.Name]
		if i.Name != g.self.Name && (!found || i.supersedes(gossipName, g.incarnations[other], other)) {
			current[i.Name] = gossipName
		}
	}
	members := make([]Member, 0, len(current)+1)
	for _, gossipName := range current {
		members = append(members, g.incarnations[gossipName].Member)
	}
	return append(members, g.self.Member)
}

// supersedes reports whether i wins over o, another incarnation with the same name. All
// nodes that see both agree, because the gossip names break ties between equal start times.
func (i incarnation) supersedes(gossipName string, o incarnation, oGossipName string) bool {
	if i.unconfirmed != o.unconfirmed {
		return !i.unconfirmed
	}
	if !i.Started.Equal(o.Started) {
		return i.Started.After(o.Started)
	}
	return gossipName > oGossipName
}

func (g *Gossip) peerCount() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	return len(g.incarnations)
}

func (g *Gossip) health() float64 {
	if list := g.list.Load(); list != nil {
		return float64(list.GetHealthScore())
	}
	return 0
}

// processEvents handles what the library's callbacks have queued.
func (g *Gossip) processEvents(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.changed:
			g.rebuildView()
			wake(g.checkName)
		case p := <-g.received:
			g.sendPong(p)
		}
	}
}

// publishMetadata sends changed metadata. The library blocks until some nodes have
// received it, which SetState must not do.
func (g *Gossip) publishMetadata(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-g.metadataChanged:
			if g.left.Load() {
				continue
			}
			if err := g.list.Load().UpdateNode(updateTimeout); err != nil {
				g.log.Debug("metadata is slow to propagate", "error", err)
			}
		}
	}
}

func validKeySize(n int) bool { return n == 16 || n == 24 || n == 32 }
