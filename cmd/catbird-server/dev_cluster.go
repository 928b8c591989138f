package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"catbird/internal/embeddedredis"
	"catbird/server"
	"catbird/server/config"
)

const devStartTimeout = time.Minute

// devCluster is a set of nodes in this process. They share an embedded database and, if there are
// several, an embedded Redis.
type devCluster struct {
	cfg config.Config // the settings of the first node
	log *slog.Logger
	out io.Writer

	store server.Store
	redis *embeddedredis.Server
	nodes []*server.Server
}

func devNodeName(i int) string { return fmt.Sprintf("dev-%d", i+1) }

// start starts n nodes and waits until they are ready. Call stop even after an error.
func (c *devCluster) start(ctx context.Context, n int) (err error) {
	ctx, cancel := context.WithTimeout(ctx, devStartTimeout)
	defer cancel()
	if c.store, err = server.OpenStore(ctx, &c.cfg, c.log); err != nil {
		return err
	}
	if n > 1 {
		if c.redis, err = embeddedredis.Start(); err != nil {
			return err
		}
		c.cfg.Cluster.RedisURL = config.Secret(c.redis.URL)
		c.cfg.Cluster.GossipHost, c.cfg.Cluster.GossipPort = loopback, 0
	}
	for i := range n {
		if err := c.startNode(ctx, i); err != nil {
			return fmt.Errorf("starting %s: %w", devNodeName(i), err)
		}
	}
	return nil
}

func (c *devCluster) startNode(ctx context.Context, i int) error {
	cfg := c.cfg
	cfg.Cluster.NodeName = devNodeName(i)
	for _, port := range []*int{&cfg.Server.Port, &cfg.Server.InternalPort} {
		if *port != 0 {
			*port += 2 * i
		}
	}
	if i > 0 {
		cfg.Cluster.GossipJoin = []string{c.nodes[0].GossipAddr()}
	}
	node, err := server.New(ctx, server.Options{Config: cfg, Logger: c.log, Store: c.store, Listen: c.listen})
	if err != nil {
		return err
	}
	if err := node.Start(ctx); err != nil {
		return err
	}
	c.nodes = append(c.nodes, node)
	select {
	case <-node.Ready():
		return nil
	case <-ctx.Done():
		return fmt.Errorf("the node is not ready: %w", ctx.Err())
	}
}

// listen listens on address, or on a free port if that one is taken.
func (c *devCluster) listen(ctx context.Context, network, address string) (net.Listener, error) {
	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, network, address)
	if !errors.Is(err, syscall.EADDRINUSE) {
		return ln, err
	}
	host, port, _ := net.SplitHostPort(address) // Listen has parsed it
	if ln, err = lc.Listen(ctx, network, net.JoinHostPort(host, "0")); err == nil {
		fmt.Fprintf(c.out, "port %s is taken: using %s\n", port, ln.Addr())
	}
	return ln, err
}

// stop stops all nodes at once, and then what they share.
func (c *devCluster) stop(ctx context.Context) error {
	errs := make([]error, len(c.nodes))
	var wg sync.WaitGroup
	for i, n := range c.nodes {
		wg.Go(func() { errs[i] = n.Stop(ctx) })
	}
	wg.Wait()
	if c.redis != nil {
		c.redis.Close()
	}
	if c.store != nil {
		errs = append(errs, c.store.Close())
	}
	return errors.Join(errs...)
}
