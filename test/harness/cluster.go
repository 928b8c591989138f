package harness

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"catbird/internal/ctxwait"
	"catbird/router/admin"
	"catbird/server"
	"catbird/server/config"
)

const (
	// DefaultTimeout is the default of [Config.Timeout]. It also limits waits in tests.
	DefaultTimeout = time.Minute
	// Secret is the default JWT_SECRET of nodes.
	Secret = "a secret for tests that is long enough"
	// ClusterSecret is a valid CLUSTER_SECRET for test clusters.
	ClusterSecret = "YSBzZWNyZXQgZm9yIHRlc3RzIGFsb25lLCAzMiBieXRlcyBhbmQgbW9yZQ=="
)

// defaultEnv makes nodes listen on free loopback ports and accept tokens signed with Secret, and operators with
// ClusterSecret.
var defaultEnv = []string{
	"SERVER_HOST=127.0.0.1", "SERVER_PORT=0", "INTERNAL_PORT=0", "GOSSIP_HOST=127.0.0.1", "GOSSIP_PORT=0",
	"DEV_TOKENS=true", "JWT_SECRET=" + Secret, "CLUSTER_SECRET=" + ClusterSecret,
}

// Config describes the nodes of a [Cluster].
type Config struct {
	// Program is the path of the server binary; see [BuildServer]. If it is set, each node is a
	// separate process. Otherwise, all nodes run in this process.
	Program string
	// Env holds the settings of all nodes as "NAME=value" pairs. By default, nodes listen on free
	// loopback ports and accept tokens signed with [Secret]. They do not inherit settings from the
	// environment of this process.
	Env []string
	// LogDir is the directory for each node's log, NAME.log. If it is empty, logs are discarded.
	LogDir string
	// Timeout limits how long a node may take to become ready or to stop.
	Timeout time.Duration
	// Dial connects to the nodes. The default is a net.Dialer.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// BalancerInterval is how often the load balancer probes each node. If it is zero, the cluster
	// has no load balancer.
	BalancerInterval time.Duration
}

// NodeConfig describes one node.
type NodeConfig struct {
	Name string
	Env  []string // overrides [Config.Env]
	// Program overrides [Config.Program], so that a cluster can mix builds.
	Program string
	// OnHost, if set, runs the function that starts the node's process. Use network.Host.Do to start
	// the node on a simulated host.
	OnHost func(func() error) error

	options *server.Options // replaces Env for an in-process node
	noWait  bool            // Start returns before the node is ready
}

// Cluster is a set of nodes that share a database and a Redis server. Its methods are safe for
// concurrent use, but only one call at a time may start or stop the same node.
type Cluster struct {
	// Balancer sends requests to the ready nodes. It is nil unless [Config.BalancerInterval] is set.
	Balancer *Balancer

	cfg   Config
	http  *http.Transport
	store localStore

	mu     sync.Mutex
	nodes  map[string]*Node
	admins map[string]*admin.Client
}

// ErrNotRunning is returned for a node that is not running.
var ErrNotRunning = errors.New("the node is not running")

// BuildServer builds catbird-server into the directory dir and returns its path.
func BuildServer(ctx context.Context, dir string) (binary string, err error) {
	binary = filepath.Join(dir, "catbird-server")
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-tags=nomsgpack", "-o", binary, "catbird/cmd/catbird-server")
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // same as make build, to share its build cache
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("building the server: %w\n%s", err, out)
	}
	return binary, nil
}

// NewCluster returns a cluster without nodes. The caller must close it.
func NewCluster(cfg Config) *Cluster {
	cfg.Timeout = cmp.Or(cfg.Timeout, DefaultTimeout)
	cfg.Env = slices.Concat(defaultEnv, cfg.Env)
	if cfg.Dial == nil {
		cfg.Dial = (&net.Dialer{}).DialContext
	}
	c := &Cluster{cfg: cfg, nodes: map[string]*Node{}, admins: map[string]*admin.Client{}}
	c.http = &http.Transport{DialContext: c.dial, MaxIdleConnsPerHost: 256, IdleConnTimeout: time.Minute, DisableCompression: true}
	if cfg.BalancerInterval > 0 {
		c.Balancer = NewBalancer(cfg.BalancerInterval)
	}
	return c
}

// Start starts a node, which joins the running ones, and waits until it is ready and the
// load balancer sends requests to it. If the node is not ready in time or ctx is canceled, Start
// kills the node.
func (c *Cluster) Start(ctx context.Context, nc NodeConfig) (*Node, error) {
	if _, err := c.Node(nc.Name); err == nil {
		return nil, fmt.Errorf("node %s is already running", nc.Name)
	}
	nodeEnv := []string{"NODE_NAME=" + nc.Name}
	if others := c.gossipAddresses(); len(others) > 0 {
		nodeEnv = append(nodeEnv, "GOSSIP_JOIN="+strings.Join(others, ","))
	}
	nc.Env = slices.Concat(c.cfg.Env, nodeEnv, nc.Env)
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	n, err := c.launch(ctx, nc)
	if err != nil {
		return nil, fmt.Errorf("starting node %s: %w", nc.Name, err)
	}
	if nc.noWait {
		return n, nil
	}
	select {
	case <-n.ready:
	case <-n.done:
		return nil, fmt.Errorf("node %s exited before it was ready: %s", nc.Name, n.LastLines())
	case <-ctx.Done():
		n.kill()
		return nil, fmt.Errorf("node %s is not ready: %w; its last log lines: %s", nc.Name, ctx.Err(), n.LastLines())
	}
	c.mu.Lock()
	c.nodes[n.Name] = n
	c.mu.Unlock()
	if c.Balancer != nil {
		c.Balancer.Set(n.Name, n.ClientAddr())
		if err := c.Balancer.Await(ctx, n.Name); err != nil {
			_, killErr := c.Kill(n.Name)
			return nil, errors.Join(err, killErr)
		}
	}
	return n, nil
}

func (c *Cluster) launch(ctx context.Context, nc NodeConfig) (*Node, error) {
	n := &Node{Name: nc.Name, ready: make(chan struct{}), done: make(chan struct{})}
	if c.cfg.LogDir != "" {
		var err error
		n.logFile, err = os.OpenFile(filepath.Join(c.cfg.LogDir, nc.Name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
		if err != nil {
			return nil, fmt.Errorf("create the log file: %w", err)
		}
	}
	var err error
	if program := cmp.Or(nc.Program, c.cfg.Program); program == "" {
		n.run, err = startLocal(ctx, n, nc, &c.store)
	} else {
		n.run, err = startProcess(n, program, nc)
	}
	if err != nil && n.logFile != nil {
		n.logFile.Close()
	}
	return n, err
}

// gossipAddresses returns the addresses at which a new node joins the running ones.
func (c *Cluster) gossipAddresses() (addresses []string) {
	for _, n := range c.Nodes() {
		if a := n.GossipAddr(); a != "" {
			addresses = append(addresses, a)
		}
	}
	return addresses
}

// Node returns a running node, or [ErrNotRunning]. A node that is stopping counts as
// running until it has exited.
func (c *Cluster) Node(name string) (*Node, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n := c.nodes[name]; n != nil {
		return n, nil
	}
	return nil, fmt.Errorf("%s: %w", name, ErrNotRunning)
}

// Nodes returns the running nodes, sorted by name.
func (c *Cluster) Nodes() []*Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.SortedFunc(maps.Values(c.nodes), func(a, b *Node) int { return cmp.Compare(a.Name, b.Name) })
}

// Names returns the names of the running nodes, sorted.
func (c *Cluster) Names() (names []string) {
	for _, n := range c.Nodes() {
		names = append(names, n.Name)
	}
	return names
}

// Stop stops a node with SIGTERM and waits until it has exited. It returns an *[ExitError] if
// the exit code is not 0. If the node does not exit in time, it is killed.
func (c *Cluster) Stop(ctx context.Context, name string) (*Node, error) {
	n, err := c.Node(name)
	if err != nil {
		return nil, err
	}
	if err := n.Signal(syscall.SIGTERM); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Timeout)
	defer cancel()
	select {
	case <-n.done:
	case <-ctx.Done():
		n.kill()
		err = fmt.Errorf("node %s did not exit: %w", name, ctx.Err())
	}
	c.remove(name)
	if err == nil && n.exitCode != 0 {
		err = fmt.Errorf("%w. The end of its log:\n%s", &ExitError{Name: name, Code: n.exitCode}, n.LastLines())
	}
	return n, err
}

// Kill kills a node with SIGKILL and waits until it has exited.
func (c *Cluster) Kill(name string) (*Node, error) {
	n, err := c.Node(name)
	if err != nil {
		return nil, err
	}
	n.kill()
	c.remove(name)
	return n, nil
}

func (c *Cluster) remove(name string) {
	c.mu.Lock()
	delete(c.nodes, name)
	delete(c.admins, name)
	c.mu.Unlock()
	if c.Balancer != nil {
		c.Balancer.Remove(name)
	}
}

// Close stops all nodes concurrently and kills those that do not stop.
func (c *Cluster) Close(ctx context.Context) error {
	nodes := c.Nodes()
	errs := make([]error, len(nodes), len(nodes)+1)
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() {
			if n.frozen() {
				_ = n.Signal(syscall.SIGCONT) // the process may have exited
			}
			_, errs[i] = c.Stop(ctx, n.Name)
		})
	}
	wg.Wait()
	if c.Balancer != nil {
		c.Balancer.Close()
	}
	c.http.CloseIdleConnections()
	return errors.Join(append(errs, c.store.close())...)
}

// CloseStore closes the embedded database of in-process nodes, so that its files can be replaced.
// No node may be running. The next node that starts opens the database again.
func (c *Cluster) CloseStore() error { return c.store.close() }

// Transport returns a transport that connects to nodes by name: http://a is the client API of node
// a, and https://a.internal is its admin API. The names remain valid when a restart changes the
// addresses.
func (c *Cluster) Transport() http.RoundTripper { return c.http }

const internalSuffix = ".internal"

func (c *Cluster) dial(ctx context.Context, network, address string) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	name, internal := strings.CutSuffix(host, internalSuffix)
	n, err := c.Node(name)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	if internal {
		return c.cfg.Dial(ctx, network, n.InternalAddr())
	}
	return c.cfg.Dial(ctx, network, n.ClientAddr())
}

// Admin returns a client for a node's admin API.
func (c *Cluster) Admin(name string) *admin.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if known := c.admins[name]; known != nil {
		return known
	}
	secret := ""
	for _, setting := range c.cfg.Env {
		if value, ok := strings.CutPrefix(setting, "CLUSTER_SECRET="); ok {
			secret = value
		}
	}
	cfg, err := config.AdminClient(secret, adminTimeout)
	if err != nil {
		panic(err) // nodes do not start with an invalid secret either
	}
	cfg.Dial, cfg.KeepAlive = c.dial, 250*time.Millisecond // tests poll, and handshakes are expensive
	c.admins[name], err = admin.NewClient(cfg, name, "https://"+name+internalSuffix)
	if err != nil {
		panic(err) // only for an invalid URL
	}
	return c.admins[name]
}

const adminTimeout = 20 * time.Second

// CheckReady returns nil if a node is ready, and [ErrNotReady] with the node's checks if it is not.
// Any other error means that the node did not respond.
func (c *Cluster) CheckReady(ctx context.Context, name string) error {
	return checkReady(ctx, c.http, name, adminTimeout)
}

// AwaitAgreement waits until all running nodes are ready, see each other and no other node,
// and use the same ring. If ctx is done first, the error describes the remaining disagreement.
func (c *Cluster) AwaitAgreement(ctx context.Context) error {
	for {
		if err := c.checkAgreement(ctx); err == nil || !ctxwait.Sleep(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

func (c *Cluster) checkAgreement(ctx context.Context) error {
	gossip := map[string]string{}
	for _, n := range c.Nodes() {
		gossip[n.Name] = n.GossipAddr()
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	// Check each node's own status first, because the cluster view makes it connect to all others.
	var ring uint64
	for name := range gossip {
		if err := c.CheckReady(ctx, name); err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
		s, err := c.Admin(name).Node(ctx)
		if err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
		if ring = cmp.Or(ring, s.RingVersion); s.RingVersion != ring {
			return fmt.Errorf("node %s has a different ring", name)
		}
	}
	for name := range gossip {
		v, err := c.Admin(name).Cluster(ctx)
		if err != nil {
			return fmt.Errorf("node %s: %w", name, err)
		}
		if len(v.Members) != len(gossip) {
			return fmt.Errorf("node %s sees %d members, but %d nodes are running", name, len(v.Members), len(gossip))
		}
		for _, m := range v.Members {
			if m.GossipAddress != gossip[m.Name] || m.State != server.Ready.String() || m.Partitions == 0 || m.RingVersion == nil || *m.RingVersion != ring {
				return fmt.Errorf("node %s sees node %s in state %s, at %s, or with a different ring", name, m.Name, m.State, m.GossipAddress)
			}
		}
	}
	return nil
}

// ExitError reports that a node exited with a nonzero code after SIGTERM. Code is -1 if a signal
// killed the node.
type ExitError struct {
	Name string
	Code int
}

// Error implements error.
func (e *ExitError) Error() string { return fmt.Sprintf("node %s exited with %d", e.Name, e.Code) }
