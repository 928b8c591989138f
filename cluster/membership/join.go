package membership

import (
	"context"
	"math/rand/v2"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"
)

// Resolver looks up the addresses of a host; *[net.Resolver] is one.
type Resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
}

var systemResolver Resolver = net.DefaultResolver

const (
	minRetryDelay = 250 * time.Millisecond
	maxRetryDelay = 5 * time.Second
)

// joinBatchSizes are the numbers of addresses that joinUnknown contacts concurrently. It tries one
// batch after another until a node responds with its list of members.
var joinBatchSizes = [...]int{4, 8, 16}

// rejoin contacts nodes that this one should see but does not. A node that is alone
// retries with backoff. Others retry every RejoinInterval, because the two sides of a
// network partition do not find each other by themselves.
func (g *Gossip) rejoin(ctx context.Context) {
	changes, cancel := g.Subscribe()
	defer cancel()
	alone, retry := g.peerCount() == 0, minRetryDelay
	timer := time.NewTimer(g.pause(alone, retry))
	defer timer.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-changes:
			if was := alone; g.peerCount() > 0 || was {
				alone = g.peerCount() == 0
				continue
			}
			alone, retry = true, minRetryDelay
			g.log.Warn("lost contact with all other nodes")
		case <-timer.C:
		}
		if g.left.Load() {
			return
		}
		g.joinUnknown(ctx)
		if alone = g.peerCount() == 0; alone {
			retry = min(retry*2, maxRetryDelay)
		} else {
			retry = minRetryDelay
		}
		timer.Reset(g.pause(alone, retry))
	}
}

// pause returns the time until the next attempt, with a jitter of 20 %.
func (g *Gossip) pause(alone bool, retry time.Duration) time.Duration {
	if !alone {
		retry = g.cfg.RejoinInterval
	}
	return time.Duration(float64(retry) * (0.8 + 0.4*rand.Float64()))
}

// joinUnknown contacts addresses of nodes that this node does not see. It takes up to
// about lookupTimeout plus twice streamTimeout. If addresses do not respond at all, it
// leaves the rest for the next attempt.
func (g *Gossip) joinUnknown(ctx context.Context) {
	targets := g.targets(ctx)
	began := time.Now()
	for _, n := range joinBatchSizes {
		n = min(n, len(targets))
		g.join(targets[:n])
		targets = targets[n:]
		if len(targets) == 0 || g.peerCount() > 0 || time.Since(began) > streamTimeout/2 || ctx.Err() != nil {
			return
		}
	}
}

// join contacts all addresses concurrently.
func (g *Gossip) join(addresses []string) {
	list := g.list.Load()
	var wg sync.WaitGroup
	for _, address := range addresses {
		wg.Go(func() {
			if _, err := list.Join([]string{address}); err != nil {
				g.metrics.joins.WithLabelValues("error").Inc()
				g.log.Debug("could not join", "address", address, "error", err)
				return
			}
			g.metrics.joins.WithLabelValues("ok").Inc()
		})
	}
	wg.Wait()
}

// targets returns the configured addresses, resolved again, the discovered ones, and those of lost nodes,
// in random order. It leaves out this node and those that it sees.
func (g *Gossip) targets(ctx context.Context) []string {
	found := g.lookup(ctx)
	known := g.lostAddresses(time.Now())
	if g.cfg.Discover != nil {
		known = append(known, g.cfg.Discover(ctx)...)
	}
	for _, address := range known {
		found[address] = true
	}
	g.mu.Lock()
	delete(found, g.self.GossipAddress)
	for _, i := range g.incarnations {
		delete(found, i.GossipAddress)
	}
	g.mu.Unlock()
	targets := make([]string, 0, len(found))
	for address := range found {
		targets = append(targets, address)
	}
	rand.Shuffle(len(targets), func(i, j int) { targets[i], targets[j] = targets[j], targets[i] })
	return targets
}

// lookup resolves Config.Join to addresses of the form ip:port.
func (g *Gossip) lookup(ctx context.Context) map[string]bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	found := map[string]bool{}
	for _, entry := range g.cfg.Join {
		host, port, err := splitAddress(entry, g.defaultPort())
		if err != nil {
			continue // checked by New
		}
		addrs, err := g.resolve(ctx, host)
		if err != nil {
			g.metrics.joins.WithLabelValues("lookup").Inc()
			g.log.Debug("could not resolve a node to join", "host", host, "error", err)
		}
		for _, a := range addrs {
			found[net.JoinHostPort(a.String(), strconv.Itoa(port))] = true
		}
	}
	return found
}

// defaultPort returns this node's gossip port, which is the default for addresses without a port.
func (g *Gossip) defaultPort() int {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cfg.BindPort != 0 {
		return g.cfg.BindPort
	}
	a, err := netip.ParseAddrPort(g.self.GossipAddress)
	if err != nil {
		return 0
	}
	return int(a.Port())
}

func (g *Gossip) resolve(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	texts, err := g.cfg.Resolver.LookupHost(ctx, host)
	if err != nil {
		return nil, err
	}
	addrs := make([]netip.Addr, 0, len(texts))
	for _, text := range texts {
		if a, err := netip.ParseAddr(text); err == nil {
			addrs = append(addrs, a.Unmap())
		}
	}
	return addrs, nil
}

// resolveOne returns one address of host, an IPv4 address if there is one.
func (g *Gossip) resolveOne(ctx context.Context, host string) (netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	addrs, err := g.resolve(ctx, host)
	if err != nil {
		return netip.Addr{}, err
	}
	if len(addrs) == 0 {
		return netip.Addr{}, &net.DNSError{Err: "no addresses", Name: host, IsNotFound: true}
	}
	for _, a := range addrs {
		if a.Is4() {
			return a, nil
		}
	}
	return addrs[0], nil
}
