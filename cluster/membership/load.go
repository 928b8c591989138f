package membership

import (
	"encoding/binary"
	"time"

	"github.com/hashicorp/memberlist"
)

// The number of a node's subscriptions changes too often to be part of the node's gossip metadata, because each change
// of the metadata is broadcast and rebuilds the view of the members. Nodes send the number in their responses to
// memberlist's probes instead, as 4 bytes in big-endian order. Later releases may append more bytes.

var _ memberlist.PingDelegate = delegate{}

// AckPayload returns the number of this node's subscriptions.
func (d delegate) AckPayload() []byte {
	return binary.BigEndian.AppendUint32(nil, d.g.subscriptions.Load())
}

// NotifyPingComplete records the number of another node's subscriptions.
func (d delegate) NotifyPingComplete(n *memberlist.Node, _ time.Duration, payload []byte) {
	d.g.mu.Lock()
	defer d.g.mu.Unlock()
	if _, ok := d.g.incarnations[n.Name]; ok && len(payload) >= 4 {
		d.g.reported[n.Name] = int(binary.BigEndian.Uint32(payload))
	}
}

// SetSubscriptions sets the number of subscriptions that this node reports to the others.
func (g *Gossip) SetSubscriptions(n int) { g.subscriptions.Store(uint32(n)) }

// Subscriptions returns the number of subscriptions that another member has last reported. Each probe, about three a
// second, updates one member. ok is false if the member has reported none.
func (g *Gossip) Subscriptions(m Member) (n int, ok bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for gossipName, n := range g.reported {
		if i := g.incarnations[gossipName]; i.Name == m.Name && i.Started.Equal(m.Started) {
			return n, true
		}
	}
	return 0, false
}
