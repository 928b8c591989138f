package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"catbird/internal/embeddedredis"
	"catbird/server/config"
	"catbird/test/harness"
)

// cluster is a cluster in this process. Its nodes keep their ports when they are
// started again.
type cluster struct {
	*harness.Cluster
	names     []string
	ports     map[string][]string // settings of each node
	tokenKey  string              // JWT_SECRET
	adminKey  string              // CLUSTER_SECRET
	redis     *embeddedredis.Server
	addresses map[string]addresses
}

// addresses are the base URLs of a node.
type addresses struct{ clients, internal string }

// startCluster starts the nodes dev-1, dev-2 and so on. The caller must close the cluster, even
// after an error.
func startCluster(ctx context.Context, f *flags, out io.Writer) (*cluster, error) {
	c := &cluster{ports: map[string][]string{}, addresses: map[string]addresses{}, tokenKey: rand.Text() + rand.Text(), adminKey: config.NewSecret().Reveal()}
	env := []string{
		"DATA_DIR=" + filepath.Join(f.Data, "data"), "SERVER_HOST=" + f.Host, "INTERNAL_HOST=127.0.0.1", "CLUSTER_SECRET=" + c.adminKey,
		"ENABLE_ACTOR_SYSTEM=true", "LEASE_TTL=" + f.Lease.String(), "DRAIN_TIMEOUT=10s", "REMOVE_POLICY=member", "RATE_LIMIT_RPS=0",
		// Tokens can be used again, so that the printed requests can be pasted more than once.
		"DEV_TOKENS=true", "JWT_SECRET=" + c.tokenKey, "ENFORCE_LXM=false", "ENFORCE_JTI=false",
		"LOG_LEVEL=warn,app=info,cluster=info",
		"WEB_PUSH_ALLOW_HOSTS=127.0.0.1",
	}
	if f.Nodes > 1 {
		var err error
		if c.redis, err = embeddedredis.Start(); err != nil {
			return c, err
		}
		env = append(env, "REDIS_URL="+c.redis.URL, "GOSSIP_HOST=127.0.0.1", "GOSSIP_PORT=0", "DRAIN_DELAY=500ms")
	}
	env = append(env, f.Set...)
	logs := filepath.Join(f.Data, "logs")
	if err := os.MkdirAll(logs, 0o755); err != nil {
		return c, err
	}
	c.Cluster = harness.NewCluster(harness.Config{Env: env, LogDir: logs, BalancerInterval: 100 * time.Millisecond})
	for i := range f.Nodes {
		name := fmt.Sprintf("dev-%d", i+1)
		c.names = append(c.names, name)
		c.ports[name] = []string{"SERVER_PORT=" + choosePort(f.Host, f.Port, 2*i, out), "INTERNAL_PORT=" + choosePort("127.0.0.1", f.Admin, 2*i, out)}
		if err := c.start(ctx, name); err != nil {
			return c, err
		}
		n, err := c.Node(name)
		if err != nil {
			return c, err
		}
		c.addresses[name] = addresses{"http://" + n.ClientAddr(), "https://" + n.InternalAddr()}
		if f.Chat == "" { // the web chat prints no addresses, and a free port may be taken before a restart
			c.ports[name] = []string{"SERVER_PORT=" + portOf(n.ClientAddr()), "INTERNAL_PORT=" + portOf(n.InternalAddr())}
		}
	}
	return c, c.AwaitAgreement(ctx)
}

func (c *cluster) start(ctx context.Context, name string) error {
	_, err := c.Start(ctx, harness.NodeConfig{Name: name, Env: c.ports[name]})
	return err
}

func (c *cluster) close() error {
	var err error
	if c.Cluster != nil {
		err = c.Close(context.Background())
	}
	if c.redis != nil {
		c.redis.Close()
	}
	return err
}

// choosePort returns port + offset, or 0 for any port if that one is taken.
func choosePort(host string, port, offset int, out io.Writer) string {
	if port == 0 {
		return "0"
	}
	text := strconv.Itoa(port + offset)
	l, err := net.Listen("tcp", net.JoinHostPort(host, text))
	if err != nil {
		fmt.Fprintf(out, "port %s is taken: using another\n", text)
		return "0"
	}
	l.Close()
	return text
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address) // a listener's address
	return port
}

// checkIntegrity runs the integrity check on one node.
func (c *cluster) checkIntegrity(ctx context.Context) error {
	found, err := c.Admin(c.names[0]).Integrity(ctx, "")
	if err != nil {
		return fmt.Errorf("checking the data: %w", err)
	}
	if !found.Clean() {
		return errors.New("the data is damaged: see catbirdctl check")
	}
	return nil
}
