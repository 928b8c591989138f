package faults

import (
	"errors"
	"fmt"
	"net"
	"net/url"
	"time"

	"catbird/test/network"
	"catbird/test/servers"
)

const (
	slowBitsPerSecond = 64_000                // between nodes; a request takes about 1 KB
	slowDelay         = 80 * time.Millisecond // added by a proxy to each request or response
)

// links are the connections of a node. They stay the same when it restarts.
type links struct {
	env             []string       // settings of the node
	host            *network.Host  // nil without namespaces
	internal        *network.Proxy // in front of the internal port; nil with namespaces
	postgres, redis *network.Proxy
}

// connect creates the connections of the node with this index.
func (c *Cluster) connect(index int, proxies bool) (l *links, err error) {
	l = &links{}
	address, listen := "127.0.0.1", func() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }
	if c.network != nil {
		l.host = c.network.Hosts()[index]
		address, listen = l.host.Addr, l.host.Listen
	}
	l.env = []string{"SERVER_HOST=" + address, "GOSSIP_HOST=" + address}
	connect := func(variable string, s *servers.Server) (*network.Proxy, error) {
		u, err := url.Parse(s.URL())
		if err != nil {
			return nil, err
		}
		listener, err := listen()
		if err != nil {
			return nil, err
		}
		p := c.openProxy(listener, u.Host)
		u.Host = p.Addr()
		l.env = append(l.env, variable+"="+u.String())
		return p, nil
	}
	if l.postgres, err = connect("DATABASE_URL", c.Postgres); err != nil {
		return nil, err
	}
	if l.redis, err = connect("REDIS_URL", c.Redis); err != nil {
		return nil, err
	}
	if c.network == nil && proxies {
		c.proxiesErr = c.connectInternal(index, l)
	}
	return l, nil
}

// connectInternal puts a proxy in front of the internal port of a node: the node listens on
// 127.0.0.1 and advertises an address of its own, on which the proxy listens on the same port.
// Only Linux accepts connections to all of 127.0.0.0/8.
func (c *Cluster) connectInternal(index int, l *links) error {
	_, port, err := servers.FreeAddress()
	if err != nil {
		return err
	}
	host := fmt.Sprintf("127.1.0.%d", index+1)
	listener, err := net.Listen("tcp", net.JoinHostPort(host, port))
	if err != nil {
		return fmt.Errorf("listen in front of an internal port: %w", err)
	}
	l.internal = c.openProxy(listener, "127.0.0.1:"+port)
	l.env = append(l.env, "INTERNAL_HOST=127.0.0.1", "INTERNAL_PORT="+port, "GOSSIP_HOST="+host, "GOSSIP_ADVERTISE="+host)
	return nil
}

func (c *Cluster) openProxy(l net.Listener, target string) *network.Proxy {
	p := network.OpenProxy(l, target)
	c.closers = append(c.closers, p.Close)
	return p
}

// Supports returns an error if faults of this kind cannot be caused on this machine.
func (c *Cluster) Supports(k Kind) error {
	switch {
	case k != CutNodes && k != SlowNodes:
		return nil
	case c.network == nil:
		return c.proxiesErr
	case k == CutNodes:
		return nil
	}
	hosts := c.network.Hosts()
	if err := hosts[0].Throttle(hosts[1], slowBitsPerSecond); err != nil {
		return err
	}
	return hosts[0].Unthrottle()
}

func cutProxy(p *network.Proxy, variant string) {
	switch variant {
	case Both:
		p.Stall()
	case Outgoing:
		p.StallRequests()
	case Incoming:
		p.StallResponses()
	case Refused:
		p.Cut()
	}
}

func slowProxy(p *network.Proxy, variant string) {
	switch variant {
	case Both:
		p.Delay(slowDelay)
	case Outgoing:
		p.DelayRequests(slowDelay)
	case Incoming:
		p.DelayResponses(slowDelay)
	}
}

// forEachDirection calls do for the connection from the fault's node to its peer, and for the reverse
// one if the fault affects both.
func (c *Cluster) forEachDirection(f Fault, do func(k Kind, from, to *links) error) error {
	from, to := c.links[f.Node], c.links[f.Peer]
	err := do(f.Kind, from, to)
	if f.Variant == Both {
		err = errors.Join(err, do(f.Kind, to, from))
	}
	return err
}

func breakLink(k Kind, from, to *links) error {
	switch {
	case to.internal != nil && k == CutNodes:
		to.internal.Stall()
	case to.internal != nil:
		to.internal.Delay(slowDelay)
	case k == CutNodes:
		return from.host.Block(to.host)
	default:
		return from.host.Throttle(to.host, slowBitsPerSecond)
	}
	return nil
}

func restoreLink(k Kind, from, to *links) error {
	switch {
	case to.internal != nil:
		to.internal.Restore()
	case k == CutNodes:
		return from.host.Unblock(to.host)
	default:
		return from.host.Unthrottle()
	}
	return nil
}
