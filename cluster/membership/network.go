package membership

import (
	"context"
	"log"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// network is the network that gossip uses. Tests replace it to run in virtual time.
type network interface {
	// listen opens UDP and TCP on one port of bind; 0 selects a free one.
	listen(bind netip.Addr, port int, logger *log.Logger) (transport, error)
	// dial opens a TCP connection to ip:port. The error is syscall.ECONNREFUSED if the
	// host is reachable but does not listen there.
	dial(ctx context.Context, address string) (net.Conn, error)
}

// transport sends and receives the gossip of one node.
type transport interface {
	memberlist.NodeAwareTransport
	GetAutoBindPort() int
}

// systemNetwork is the network of the operating system.
type systemNetwork struct{}

// listen opens the ports. If port is 0, the free TCP port that the system chooses may be
// in use for UDP; then listen tries another one.
func (systemNetwork) listen(bind netip.Addr, port int, logger *log.Logger) (transport, error) {
	var lastErr error
	for range 10 {
		t, err := memberlist.NewNetTransport(&memberlist.NetTransportConfig{
			BindAddrs: []string{bind.String()}, BindPort: port, Logger: logger,
		})
		if err == nil {
			return t, nil
		}
		lastErr = err
		if port != 0 {
			break
		}
	}
	return nil, lastErr
}

func (systemNetwork) dial(ctx context.Context, address string) (net.Conn, error) {
	return (&net.Dialer{}).DialContext(ctx, "tcp", address)
}

// contextTransport is a transport whose connection attempts are aborted when run is canceled.
type contextTransport struct {
	transport
	network network
	run     context.Context
}

// DialTimeout opens a connection to addr.
func (t contextTransport) DialTimeout(addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(t.run, timeout)
	defer cancel()
	return t.network.dial(ctx, addr)
}

// DialAddressTimeout opens a connection to a.
func (t contextTransport) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	return t.DialTimeout(a.Addr, timeout)
}

// closeTransport closes a transport that the library does not use yet. Its listeners may
// be blocked until its channels are read.
func closeTransport(t transport) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = t.Shutdown() // always nil
	}()
	for {
		select {
		case <-t.PacketCh():
		case conn := <-t.StreamCh():
			_ = conn.Close()
		case <-done:
			return
		}
	}
}
