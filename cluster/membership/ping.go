package membership

import (
	"crypto/rand"
	"net/netip"
	"time"

	"github.com/hashicorp/memberlist"
)

// Nodes ping each other to check whether an incarnation is alive. The library's own
// ping is not used, because it accepts no response after its probe timeout, which a busy
// node may exceed.
//
//	ping: metadataMarker, 1, nonce, length of the sender's address, that address, gossip name of the receiver
//	pong: metadataMarker, 2, nonce, metadata of the receiver
//
// Only the named incarnation responds, because another node may use its address by now.
// The response carries the current metadata; gossip may be behind.
const (
	kindPing = 1
	kindPong = 2

	pingInterval = 200 * time.Millisecond
	// maxQueuedPings is how many pings may wait for a response. Others are dropped, and
	// sent again.
	maxQueuedPings = 16
)

type nonce [8]byte

// ping is a ping to respond to.
type ping struct {
	nonce nonce
	from  netip.AddrPort
}

// pendingPing is a ping that was sent.
type pendingPing struct {
	nonce nonce
	pong  <-chan incarnation
}

// expectPong registers a new ping, until forget is called.
func (g *Gossip) expectPong() (p pendingPing, forget func()) {
	_, _ = rand.Read(p.nonce[:]) // never fails
	pong := make(chan incarnation, 1)
	p.pong = pong
	g.mu.Lock()
	defer g.mu.Unlock()
	g.pings[p.nonce] = pong
	return p, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		delete(g.pings, p.nonce)
	}
}

func (g *Gossip) sendPing(address, gossipName string, n nonce) {
	g.mu.Lock()
	own := g.self.GossipAddress
	g.mu.Unlock()
	b := append([]byte{metadataMarker, kindPing}, n[:]...)
	b = append(append(b, byte(len(own))), own...)
	g.send(address, append(b, gossipName...))
}

func (g *Gossip) sendPong(p ping) {
	b := append([]byte{metadataMarker, kindPong}, p.nonce[:]...)
	g.send(p.from.String(), append(b, *g.metadata.Load()...))
}

func (g *Gossip) send(address string, b []byte) {
	if err := g.list.Load().SendToAddress(memberlist.Address{Addr: address}, b); err != nil {
		g.log.Debug("message not sent", "address", address, "error", err)
	}
}

// handleMessage handles a ping or a pong. It runs in the library's receive loop and must
// not block. b is not trusted.
func (g *Gossip) handleMessage(b []byte) {
	var n nonce
	if len(b) < 2+len(n) || b[0] != metadataMarker {
		return
	}
	copy(n[:], b[2:])
	rest := b[2+len(n):]
	switch b[1] {
	case kindPong:
		i, err := decodeIncarnation(rest)
		g.mu.Lock()
		pong, ok := g.pings[n]
		g.mu.Unlock()
		if ok && err == nil {
			select {
			case pong <- i:
			default: // the ping was sent several times
			}
		}
	case kindPing:
		if len(rest) < 1 || len(rest) < 1+int(rest[0]) {
			return
		}
		address, gossipName := rest[1:1+int(rest[0])], rest[1+int(rest[0]):]
		from, err := netip.ParseAddrPort(string(address))
		if err != nil || string(gossipName) != g.gossipName {
			return
		}
		select {
		case g.received <- ping{n, from}:
		default:
		}
	}
}
