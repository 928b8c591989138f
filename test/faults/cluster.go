package faults

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
)

// The names of the nodes. Extra nodes run only while the cluster is scaled out.
var (
	Nodes      = []string{"a", "b", "c"}
	ExtraNodes = []string{"d", "e"}
)

// Config describes a [Cluster].
type Config struct {
	harness.Config // Program is required
	Network        NetworkMode
	// Programs replaces Program for some nodes, by name.
	Programs map[string]string
}

// NetworkMode is how nodes connect to each other.
type NetworkMode int

const (
	// Namespaces gives each node a network namespace. If this machine does not support it,
	// Proxies is used.
	Namespaces NetworkMode = iota
	// Proxies puts a TCP proxy in front of each internal port. A fault between two nodes then
	// affects the connections from all nodes, and gossip is not affected.
	Proxies
	// Direct connects nodes directly: there are no faults between them.
	Direct
)

// Cluster is a cluster with its own PostgreSQL and Redis in which faults can be caused. Its
// methods are safe for concurrent use, but only one call at a time may affect the same target.
type Cluster struct {
	*harness.Cluster
	Postgres, Redis *servers.Server // a failover replaces them
	// NamespacesErr explains why the cluster fell back from Namespaces to Proxies, if it did.
	NamespacesErr error

	demotedPostgres, demotedRedis *servers.Server // nil before the first failover

	network    *network.Network // nil without namespaces
	proxiesErr error            // why internal ports have no proxies
	links      map[string]*links
	programs   map[string]string
	closers    []func()
}

// errDirect is returned for faults between nodes in mode Direct.
var errDirect = errors.New("the nodes are connected directly")

// Start starts PostgreSQL, Redis and [Nodes], and waits until the nodes agree. The caller must
// close the cluster.
func Start(ctx context.Context, cfg Config) (c *Cluster, err error) {
	c = &Cluster{links: map[string]*links{}, proxiesErr: errDirect, programs: cfg.Programs}
	defer func() {
		if err != nil {
			c, err = nil, errors.Join(err, c.Close())
		}
	}()
	c.closers = append(c.closers, c.closeServers)
	if c.Postgres, err = servers.StartPostgres(); err != nil {
		return c, fmt.Errorf("start PostgreSQL: %w", err)
	}
	if c.Redis, err = servers.StartRedis(); err != nil {
		return c, fmt.Errorf("start Redis: %w", err)
	}
	names := slices.Concat(Nodes, ExtraNodes)
	if cfg.Network == Namespaces {
		if c.network, c.NamespacesErr = network.New(len(names)); c.network != nil {
			c.closers = append(c.closers, c.network.Close)
			cfg.Dial = c.network.DialContext
		}
	}
	cfg.Env = append([]string{
		"CLUSTER_SECRET=" + harness.ClusterSecret, "ENABLE_ACTOR_SYSTEM=true", "RATE_LIMIT_RPS=0", "DATABASE_MAX_CONNECTIONS=8",
	}, cfg.Env...)
	c.Cluster = harness.NewCluster(cfg.Config)
	for i, name := range names {
		if c.links[name], err = c.connect(i, cfg.Network != Direct); err != nil {
			return c, fmt.Errorf("connect node %s: %w", name, err)
		}
	}
	if err := c.Start(ctx, Nodes...); err != nil {
		return c, err
	}
	return c, c.awaitRecovery(ctx)
}

// Start starts nodes and waits until they are ready. Nodes that are running are skipped.
func (c *Cluster) Start(ctx context.Context, names ...string) error {
	for _, name := range names {
		if _, err := c.Node(name); err == nil {
			continue
		}
		l := c.links[name]
		nc := harness.NodeConfig{Name: name, Env: l.env, Program: c.programs[name]}
		if l.host != nil {
			nc.OnHost = l.host.Do
		}
		if _, err := c.Cluster.Start(ctx, nc); err != nil {
			return err
		}
	}
	return nil
}

// Close stops the nodes, the proxies, PostgreSQL and Redis.
func (c *Cluster) Close() error {
	var err error
	if c.Cluster != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
		defer cancel()
		err = c.Cluster.Close(ctx)
	}
	for _, f := range slices.Backward(c.closers) {
		f()
	}
	c.closers = nil
	return err
}

// RecoveryTimeout limits how long the cluster takes to recover after all faults have ended. It
// is much longer than the guaranteed time, because tests run on busy machines.
const RecoveryTimeout = time.Minute

// awaitRecovery waits until all nodes are ready and agree.
func (c *Cluster) awaitRecovery(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, RecoveryTimeout)
	defer cancel()
	if err := c.AwaitAgreement(ctx); err != nil {
		return fmt.Errorf("the cluster has not recovered after %v: %w", RecoveryTimeout, err)
	}
	return nil
}
