package harness

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/router/admin"
	"catbird/server"
	"catbird/server/config"
	"catbird/server/telemetry"
	"catbird/test/servers"
	"catbird/test/sqlitetest"
)

// Option changes the settings of a node before it starts.
type Option func(*config.Config)

// ForEachDatabase runs f once on SQLite and once on PostgreSQL, each with an empty database.
// All nodes that are started with the database option share that database.
func ForEachDatabase(t *testing.T, f func(t *testing.T, database Option)) {
	t.Helper()
	t.Run("sqlite", func(t *testing.T) { f(t, SQLite(t)) })
	t.Run("postgres", func(t *testing.T) { f(t, Postgres(servers.Postgres(t))) })
}

// ForEachCombination runs f on an empty SQLite and an empty PostgreSQL database, each with and without
// actors. The node option selects the combination. With -short, f runs only on SQLite without
// actors and on PostgreSQL with actors.
func ForEachCombination(t *testing.T, f func(t *testing.T, node Option)) {
	t.Helper()
	for _, postgres := range []bool{false, true} {
		for _, actors := range []bool{false, true} {
			if testing.Short() && postgres != actors {
				continue
			}
			t.Run(fmt.Sprintf("postgres=%v,actors=%v", postgres, actors), func(t *testing.T) {
				database := SQLite(t)
				if postgres {
					database = Postgres(servers.Postgres(t))
				}
				f(t, func(c *config.Config) {
					database(c)
					Actors(actors)(c)
				})
			})
		}
	}
}

// SQLite makes nodes use one new embedded database.
func SQLite(t testing.TB) Option { return DataDir(sqlitetest.Dir(t)) }

// DataDir makes a node use the embedded database in dir.
func DataDir(dir string) Option {
	return func(c *config.Config) { c.Database.DataDir = dir }
}

// Postgres makes a node use the PostgreSQL database at url.
func Postgres(url string) Option {
	return func(c *config.Config) { c.Database.URL, c.Database.MaxConnections = config.Secret(url), 8 }
}

// Actors turns actors on or off.
func Actors(on bool) Option {
	return func(c *config.Config) { c.Actors.Enable = config.Switch(on) }
}

// InCluster makes a node a member of a cluster. redis is the URL of the cluster's Redis server, and
// join lists the gossip addresses of other members.
func InCluster(name, redis string, join ...string) Option {
	return func(c *config.Config) {
		c.Cluster.NodeName, c.Cluster.RedisURL = name, config.Secret(redis)
		c.Cluster.GossipHost, c.Cluster.GossipPort, c.Cluster.GossipJoin = "127.0.0.1", 0, join
	}
}

// ShortLease adds a short LEASE_TTL to an option, for a test in which sessions must expire or be renewed.
func ShortLease(option Option) Option {
	return func(c *config.Config) {
		option(c)
		c.Cluster.LeaseTTL = 2 * time.Second
	}
}

// Settings returns the settings of a test node, with free loopback ports. Its LEASE_TTL is long, so that
// the node keeps its session while a busy machine suspends it. Settings applies the options in order.
func Settings(options ...Option) config.Config {
	c := config.Default()
	c.Server.Host, c.Server.Port, c.Server.InternalPort = "127.0.0.1", 0, 0
	c.Cluster.NodeName, c.Cluster.LeaseTTL, c.Cluster.Secret = "test", 5*time.Minute, ClusterSecret
	c.Auth.DevTokens, c.Auth.JWTSecret = true, Secret
	c.Limits.RequestTimeout = 15 * time.Second
	c.Limits.RateRPS = 0 // tests send as fast as they can
	c.Drain.Timeout = 20 * time.Second
	for _, f := range options {
		f(&c)
	}
	return c
}

// Start starts a node in this process and waits until it is ready. The test's cleanup stops
// the node, and fails the test if it does not stop gracefully.
func Start(t testing.TB, options ...Option) *Node {
	t.Helper()
	return StartWithLogger(t, Logger(t), options...)
}

// StartWithLogger is [Start] for a node that logs to log.
func StartWithLogger(t testing.TB, log *slog.Logger, options ...Option) *Node {
	t.Helper()
	return StartWithOptions(t, server.Options{Config: Settings(options...), Logger: log})
}

// StartWithOptions is [Start] for a node with these options.
func StartWithOptions(t testing.TB, o server.Options) *Node {
	t.Helper()
	return NewCluster(Config{}).startForTest(t, NodeConfig{options: &o})
}

// StartUnready is [Start], but does not wait until the node is ready.
func StartUnready(t testing.TB, options ...Option) *Node {
	t.Helper()
	o := server.Options{Config: Settings(options...), Logger: Logger(t)}
	return NewCluster(Config{}).startForTest(t, NodeConfig{options: &o, noWait: true})
}

// StartCluster starts one in-process node for each name, with actors enabled, and waits for
// [Cluster.AwaitAgreement]. The test's cleanup stops the nodes.
func StartCluster(t testing.TB, redis string, database Option, names ...string) []*Node {
	t.Helper()
	c := NewCluster(Config{})
	for _, name := range names {
		settings := Settings(database, Actors(true), InCluster(name, redis, c.gossipAddresses()...))
		c.startForTest(t, NodeConfig{options: &server.Options{Config: settings, Logger: Logger(t)}})
	}
	defer c.http.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(t.Context(), DefaultTimeout)
	defer cancel()
	if err := c.AwaitAgreement(ctx); err != nil {
		t.Fatal(err)
	}
	return c.Nodes()
}

func (c *Cluster) startForTest(t testing.TB, nc NodeConfig) *Node {
	t.Helper()
	nc.Name = nc.options.Config.Cluster.NodeName
	nc.options.CleanupDelay = time.Hour // or rows would vanish at a random moment of the test
	if dir := &nc.options.Config.Database.DataDir; *dir == config.Default().Database.DataDir {
		*dir = t.TempDir() // or nodes with PostgreSQL would find the files and the bans of other tests
	}
	n, err := c.Start(t.Context(), nc)
	if err != nil {
		t.Fatal(err)
	}
	n.secret = nc.options.Config.Cluster.Secret.Reveal()
	t.Cleanup(func() {
		if err := n.Server.Stop(context.Background()); err != nil {
			t.Errorf("stop node %s: %v", n.Name, err)
		}
	})
	return n
}

// Logger returns a logger that writes warnings and errors to the test's log.
func Logger(t testing.TB) *slog.Logger {
	levels, err := telemetry.ParseLevels("warn")
	if err != nil {
		t.Fatal(err)
	}
	return telemetry.NewLogger(t.Output(), levels, telemetry.FormatText)
}

// Client returns a client for the nodes at urls. It does not retry, so that the test sees every
// response. If change is not nil, it can modify the client's configuration.
func Client(t testing.TB, change func(*catbird.Config), urls ...string) *catbird.Client {
	t.Helper()
	cfg := catbird.Config{BaseURLs: urls, Token: catbird.HS256([]byte(Secret), ""), Attempts: 1}
	if change != nil {
		change(&cfg)
	}
	c, err := catbird.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// Admin returns a client for the admin API of a node from [Start] or [StartCluster].
func (n *Node) Admin(t testing.TB) *admin.Client {
	t.Helper()
	cfg, err := config.AdminClient(n.secret, 0)
	if err != nil {
		t.Fatal(err)
	}
	c, err := admin.NewClient(cfg, "", "https://"+n.InternalAddr())
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// StartProcesses returns a cluster whose nodes are child processes of the test binary, and starts
// the named nodes. The binary must handle the argument "serve"; see [Main]. The test's cleanup
// kills the nodes.
func StartProcesses(t testing.TB, cfg Config, names ...string) *Cluster {
	t.Helper()
	var err error
	if cfg.Program, err = os.Executable(); err != nil {
		t.Fatal(err)
	}
	c := NewCluster(cfg)
	t.Cleanup(func() {
		for _, name := range c.Names() {
			if _, err := c.Kill(name); err != nil {
				t.Error(err)
			}
		}
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	for _, name := range names {
		if _, err := c.Start(t.Context(), NodeConfig{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// Launch is [Cluster.Start] for a node of a cluster that may not become ready. It returns once the node has tried
// to join the others.
func (c *Cluster) Launch(t testing.TB, nc NodeConfig) *Node {
	t.Helper()
	nc.noWait = true
	n, err := c.Start(t.Context(), nc)
	if err != nil {
		t.Fatal(err)
	}
	c.mu.Lock()
	c.nodes[n.Name] = n
	c.mu.Unlock()
	Await(t, "node "+n.Name+" to start gossip", func() bool { return n.GossipAddr() != "" && n.ClientAddr() != "" })
	return n
}

// Client returns a client for the named nodes. It does not retry, and keeps working when a restart
// changes their addresses.
func (c *Cluster) Client(t testing.TB, names ...string) *catbird.Client {
	t.Helper()
	var urls []string
	for _, name := range names {
		urls = append(urls, "http://"+name)
	}
	return Client(t, func(cfg *catbird.Config) { cfg.HTTP = &http.Client{Transport: c.Transport()} }, urls...)
}

// Get sends a GET request on a new connection. If the request fails, status is 0 and body contains
// the error message.
func Get(t testing.TB, url string) (status int, header http.Header, body string) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: (&net.Dialer{Timeout: 5 * time.Second}).DialContext}
	c := http.Client{Transport: transport, Timeout: 10 * time.Second}
	resp, err := c.Get(url)
	if err != nil {
		return 0, nil, err.Error()
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if err != nil {
		return 0, nil, err.Error()
	}
	return resp.StatusCode, resp.Header, string(b)
}

// Await calls cond until it returns true. It fails the test after [DefaultTimeout]. what
// describes the condition in the failure message.
func Await(t testing.TB, what string, cond func() bool) {
	t.Helper()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	limit := time.NewTimer(DefaultTimeout)
	defer limit.Stop()
	for !cond() {
		select {
		case <-tick.C:
		case <-limit.C:
			t.Fatalf("waited %v for %s", DefaultTimeout, what)
		}
	}
}
