package membership

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"time"

	"github.com/hashicorp/memberlist"
)

// With these settings, all nodes of a cluster of 3 to 10 detect a crash within 1.5 to 2 s:
// the time until the next probe (0 to probeInterval), the probe (probeInterval), and the
// suspicion (3 probeIntervals if a second node confirms it, otherwise twice that).
//
// A node is suspected if it does not respond for 0.3 s by UDP, through other nodes, and by
// TCP. It has 0.9 s to refute that. A longer pause only costs extra calls and two changes of the
// ring.
const (
	probeInterval = 300 * time.Millisecond
	probeTimeout  = 150 * time.Millisecond
	streamTimeout = 2 * time.Second
	lookupTimeout = 2 * time.Second
)

func gossipConfig() *memberlist.Config {
	c := memberlist.DefaultLANConfig()
	c.ProbeInterval = probeInterval
	c.ProbeTimeout = probeTimeout
	c.SuspicionMult = 3
	c.SuspicionMaxTimeoutMult = 2
	c.AwarenessMaxMultiplier = 3
	c.TCPTimeout = streamTimeout
	c.PushPullInterval = 15 * time.Second
	// A round of gossip starts with a probe, so that an idle process wakes once for both. It goes to so many
	// nodes that one round is enough for a cluster of nine.
	c.GossipInterval, c.GossipNodes, c.RetransmitMult = probeInterval, 8, 8
	c.HandoffQueueDepth = 4096
	c.EnableCompression = false // it costs more than the rest of a probe, and saves nothing on one
	return c
}

// listen opens the ports and starts memberlist. Connection attempts are aborted when run is canceled.
func (g *Gossip) listen(ctx, run context.Context) (*memberlist.Memberlist, error) {
	c := gossipConfig()
	c.Name = g.gossipName
	c.Label = g.cfg.Label
	c.Logger = newLibraryLog(g.log)
	c.Delegate, c.Events, c.Ping, c.Alive = delegate{g}, delegate{g}, delegate{g}, delegate{g}
	if len(g.cfg.Keys) > 0 {
		keys, err := memberlist.NewKeyring(g.cfg.Keys, g.cfg.Keys[0])
		if err != nil {
			return nil, fmt.Errorf("keys: %w", err)
		}
		c.Keyring = keys
	}
	bind, err := g.bindAddress(ctx)
	if err != nil {
		return nil, err
	}
	port, err := g.cfg.network.listen(bind, g.cfg.BindPort, c.Logger)
	if err != nil {
		return nil, err
	}
	c.BindAddr, c.BindPort = bind.String(), port.GetAutoBindPort()
	advertise, err := g.advertise(ctx, bind, c.BindPort)
	if err != nil {
		closeTransport(port)
		return nil, err
	}
	c.AdvertiseAddr, c.AdvertisePort = advertise.Addr().String(), int(advertise.Port())
	g.setGossipAddress(advertise)
	c.Transport = contextTransport{port, g.cfg.network, run}
	if g.cfg.transport != nil {
		c.Transport = g.cfg.transport(contextTransport{port, g.cfg.network, run})
	}
	list, err := memberlist.Create(c)
	if err != nil {
		closeTransport(port)
		return nil, err
	}
	return list, nil
}

func (g *Gossip) setGossipAddress(a netip.AddrPort) {
	g.mu.Lock()
	g.self.GossipAddress = a.String()
	g.mu.Unlock()
	g.rebuildView()
}

func (g *Gossip) bindAddress(ctx context.Context) (netip.Addr, error) {
	if g.cfg.BindHost == "" {
		return netip.IPv4Unspecified(), nil
	}
	a, err := g.resolveOne(ctx, g.cfg.BindHost)
	if err != nil {
		return a, fmt.Errorf("address to listen on: %w", err)
	}
	return a, nil
}

// advertise returns the address at which others reach a node that listens on bind and port.
func (g *Gossip) advertise(ctx context.Context, bind netip.Addr, port int) (netip.AddrPort, error) {
	switch {
	case g.cfg.Advertise != "":
		host, p, err := splitAddress(g.cfg.Advertise, port)
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("address to advertise: %w", err)
		}
		a, err := g.resolveOne(ctx, host)
		if err != nil {
			return netip.AddrPort{}, fmt.Errorf("address to advertise: %w", err)
		}
		return netip.AddrPortFrom(a, uint16(p)), nil
	case !bind.IsUnspecified():
		return netip.AddrPortFrom(bind, uint16(port)), nil
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		return netip.AddrPort{}, fmt.Errorf("listing the addresses of this machine: %w", err)
	}
	a, ok := mostReachable(addrs)
	if !ok {
		return netip.AddrPort{}, errors.New("found no address of this machine: set the one to advertise")
	}
	return netip.AddrPortFrom(a, uint16(port)), nil
}

// mostReachable returns the address that other nodes most likely reach: private before
// public, IPv4 before IPv6, loopback last.
func mostReachable(addrs []net.Addr) (best netip.Addr, found bool) {
	bestScore := 0
	for _, a := range addrs {
		p, err := netip.ParsePrefix(a.String())
		if err != nil || p.Addr().IsLinkLocalUnicast() || p.Addr().IsMulticast() {
			continue
		}
		if r := reachability(p.Addr().Unmap()); r > bestScore {
			best, bestScore = p.Addr().Unmap(), r
		}
	}
	return best, bestScore > 0
}

func reachability(a netip.Addr) int {
	score := 1
	if a.IsGlobalUnicast() {
		score += 2
	}
	if a.IsPrivate() {
		score += 2
	}
	if a.Is4() {
		score++
	}
	return score
}

// splitAddress parses host, host:port, or an IPv6 address with or without brackets.
func splitAddress(s string, defaultPort int) (host string, port int, err error) {
	if a, err := netip.ParseAddr(s); err == nil {
		return a.String(), defaultPort, nil
	}
	host, text, err := net.SplitHostPort(s)
	if err != nil {
		if host, text, err = net.SplitHostPort(s + ":" + strconv.Itoa(defaultPort)); err != nil {
			return "", 0, errors.New("must be host or host:port")
		}
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || host == "" || n == 0 && defaultPort != 0 {
		return "", 0, errors.New("must be host or host:port")
	}
	return host, int(n), nil
}
