package membership

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"
)

// delegate implements the callbacks of the memberlist library. They run under its locks and in
// its receive loop: they must not block or call the library, and must copy the bytes that
// they keep.
type delegate struct{ g *Gossip }

var (
	_ memberlist.Delegate      = delegate{}
	_ memberlist.EventDelegate = delegate{}
)

// NodeMeta returns this node's metadata, which is always within the limit.
func (d delegate) NodeMeta(int) []byte { return slices.Clone(*d.g.metadata.Load()) }

// NotifyMsg receives messages between two nodes: pings and pongs.
func (d delegate) NotifyMsg(b []byte) { d.g.handleMessage(b) }

// GetBroadcasts, LocalState and MergeRemoteState are for an application's own data in
// gossip, which is not used.
func (d delegate) GetBroadcasts(int, int) [][]byte { return nil }
func (d delegate) LocalState(bool) []byte          { return nil }
func (d delegate) MergeRemoteState([]byte, bool)   {}

var errOtherService = errors.New("the node belongs to another service: give each service its own CLUSTER_SECRET")

// NotifyAlive keeps out a node that has both another service and another database. If only one of them differs, the node
// is a member with a wrong or a changing setting.
func (d delegate) NotifyAlive(n *memberlist.Node) error {
	self := d.g.View().Self()
	if i, _ := decodeIncarnation(n.Meta); i.Service != 0 && i.Service != self.Service && i.Database.ID != self.Database.ID {
		return errOtherService
	}
	return nil
}

// NotifyJoin is called for a node that appeared or came back.
func (d delegate) NotifyJoin(n *memberlist.Node) { d.g.addNode(n) }

// NotifyUpdate is called when the metadata of a node has changed.
func (d delegate) NotifyUpdate(n *memberlist.Node) { d.g.addNode(n) }

// NotifyLeave is called for a node that left or crashed.
func (d delegate) NotifyLeave(n *memberlist.Node) { d.g.removeNode(n) }

// addNode adds a node or replaces its metadata. Invalid metadata is ignored.
func (g *Gossip) addNode(n *memberlist.Node) {
	if n.Name == g.gossipName {
		return
	}
	i, err := decodeIncarnation(n.Meta)
	if err != nil {
		g.metrics.ignoredMetadata.Inc()
		g.log.Debug("ignored invalid metadata", "gossip_name", n.Name, "address", n.Address(), "error", err)
		return
	}
	i.GossipAddress = n.Address()
	g.mu.Lock()
	g.incarnations[n.Name] = i
	delete(g.lost, i.GossipAddress)
	g.mu.Unlock()
	wake(g.changed)
}

const (
	maxLost = 64
	lostTTL = 10 * time.Minute
)

// removeNode removes a node. If it vanished without leaving, its address is kept for
// lostTTL: after a network partition, one side must contact the other.
func (g *Gossip) removeNode(n *memberlist.Node) {
	if n.Name == g.gossipName {
		return
	}
	g.mu.Lock()
	if i, ok := g.incarnations[n.Name]; ok {
		delete(g.incarnations, n.Name)
		delete(g.reported, n.Name)
		if i.State != Leaving && len(g.lost) < maxLost {
			g.lost[i.GossipAddress] = time.Now()
		}
	}
	g.mu.Unlock()
	wake(g.changed)
}

// lostAddresses returns the addresses of lost nodes, and removes those older than
// lostTTL.
func (g *Gossip) lostAddresses(now time.Time) []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	var out []string
	for address, since := range g.lost {
		if now.Sub(since) > lostTTL {
			delete(g.lost, address)
			continue
		}
		out = append(out, address)
	}
	return out
}
