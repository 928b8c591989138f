package membership

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

// packetLatency is the latency of packets in a memoryNetwork.
const packetLatency = time.Millisecond

// memoryNetwork is a network without sockets. It blocks only on channels and timers, so that gossip
// runs in virtual time. All hosts are reachable, and refuse connections to ports that are not open.
type memoryNetwork struct {
	mu         sync.Mutex
	transports map[string]*memoryTransport // by ip:port
}

func newMemoryNetwork() *memoryNetwork {
	return &memoryNetwork{transports: map[string]*memoryTransport{}}
}

func (n *memoryNetwork) transportAt(address string) *memoryTransport {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.transports[address]
}

func (n *memoryNetwork) listen(bind netip.Addr, port int, _ *log.Logger) (transport, error) {
	e := &memoryTransport{
		network: n, at: netip.AddrPortFrom(bind, uint16(port)), closed: make(chan struct{}),
		packets: make(chan *memberlist.Packet, 1024), streams: make(chan net.Conn),
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if port == 0 || n.transports[e.at.String()] != nil {
		return nil, fmt.Errorf("listening on %v: %w", e.at, syscall.EADDRINUSE)
	}
	n.transports[e.at.String()] = e
	return e, nil
}

func (n *memoryNetwork) dial(ctx context.Context, address string) (net.Conn, error) {
	e := n.transportAt(address)
	if e == nil {
		return nil, syscall.ECONNREFUSED
	}
	ours, theirs := net.Pipe()
	select {
	case e.streams <- theirs:
		return ours, nil
	case <-e.closed:
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// memoryTransport is one node's end of a memoryNetwork.
type memoryTransport struct {
	network *memoryNetwork
	at      netip.AddrPort
	packets chan *memberlist.Packet
	streams chan net.Conn
	once    sync.Once
	closed  chan struct{}
}

func (e *memoryTransport) GetAutoBindPort() int                { return int(e.at.Port()) }
func (e *memoryTransport) PacketCh() <-chan *memberlist.Packet { return e.packets }
func (e *memoryTransport) StreamCh() <-chan net.Conn           { return e.streams }

func (e *memoryTransport) FinalAdvertiseAddr(ip string, port int) (net.IP, int, error) {
	return net.ParseIP(ip), port, nil
}

// WriteTo delivers b after packetLatency, if a node is listening then. Like a socket, it drops the
// packet if the queue is full.
func (e *memoryTransport) WriteTo(b []byte, addr string) (time.Time, error) {
	p := &memberlist.Packet{Buf: append([]byte(nil), b...), From: net.UDPAddrFromAddrPort(e.at)}
	time.AfterFunc(packetLatency, func() {
		to := e.network.transportAt(addr)
		if to == nil {
			return
		}
		p.Timestamp = time.Now()
		select {
		case to.packets <- p:
		default:
		}
	})
	return time.Now(), nil
}

func (e *memoryTransport) WriteToAddress(b []byte, a memberlist.Address) (time.Time, error) {
	return e.WriteTo(b, a.Addr)
}

func (e *memoryTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	return e.network.dial(ctx, addr)
}

func (e *memoryTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return e.DialTimeout(a.Addr, timeout)
}

func (e *memoryTransport) Shutdown() error {
	e.once.Do(func() {
		e.network.mu.Lock()
		delete(e.network.transports, e.at.String())
		e.network.mu.Unlock()
		close(e.closed)
	})
	return nil
}

// virtualCluster holds nodes on a memoryNetwork that can be partitioned.
type virtualCluster struct {
	t           *testing.T
	net         *memoryNetwork
	partitioner partitioner
}

// inVirtualTime runs f in virtual time, and then waits for the goroutines of the library.
func inVirtualTime(t *testing.T, f func(t *testing.T, vc *virtualCluster)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { advance(time.Minute) })
		f(t, &virtualCluster{t: t, net: newMemoryNetwork()})
	})
}

// host returns the address of host n.
func host(n int) string { return fmt.Sprintf("10.0.0.%d", n) }

func gossipAt(n int) string { return host(n) + ":7946" }

// node returns a member on host n with production settings. It is not started.
func (vc *virtualCluster) node(name string, n int, modify ...func(*Config)) *Gossip {
	vc.t.Helper()
	m := newMember(vc.t, name, append([]func(*Config){vc.partitioner.install, func(c *Config) {
		c.network, c.RejoinInterval = vc.net, 0
		c.BindHost, c.BindPort = host(n), 7946
	}}, modify...)...)
	m.pingTimeout = defaultPingTimeout
	return m
}

// cluster starts nodes with these names on hosts 1, 2, …. They join the first one.
func (vc *virtualCluster) cluster(names ...string) []*Gossip {
	vc.t.Helper()
	var all []*Gossip
	for i, name := range names {
		all = append(all, startMember(vc.t, vc.node(name, i+1, withSeedAddresses(gossipAt(1)))))
	}
	for _, m := range all {
		awaitView(vc.t, m, "all members", sees(names...))
	}
	return all
}

func withSeedAddresses(addresses ...string) func(*Config) {
	return func(c *Config) { c.Join = addresses }
}
