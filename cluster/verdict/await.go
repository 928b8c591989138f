package verdict

import (
	"context"
	"fmt"
	"time"
)

// awaitInterval is how often a waiting node reads the sessions. A change in gossip wakes the node at once.
const awaitInterval = 500 * time.Millisecond

// GossipAddresses returns the addresses of the nodes that have a live session in this node's database.
func (m *Monitor) GossipAddresses(ctx context.Context) (addresses []string) {
	nodes, _ := m.read(ctx) // after a failure, the previous records serve as well
	for _, n := range nodes {
		if !n.Ended && n.Gossip != "" && n.Database == m.cfg.Members.View().Self().Database.ID {
			addresses = append(addresses, n.Gossip)
		}
	}
	return addresses
}

// AwaitOthers waits until this node has met another one in gossip, or no older node has a live session. Without this
// wait, a node with a wrong secret or a blocked port would serve alone, and contend with the cluster for its
// conversations. Call it once, after the first attempt to join, while Run is running.
func (m *Monitor) AwaitOthers(ctx context.Context) error {
	changes, cancel := m.cfg.Members.Subscribe()
	defer cancel()
	defer m.setAwaited(nil)
	tick := time.NewTicker(awaitInterval)
	defer tick.Stop()
	began, yielded, logged := time.Now(), false, false
	for len(m.cfg.Members.View().Members()) == 1 {
		if nodes, err := m.read(ctx); err == nil {
			awaited := seniors(nodes, m.cfg.Members.View().Self().Name, yielded)
			if len(awaited) == 0 {
				return nil
			}
			yielded = true
			m.setAwaited(awaited)
			if !logged && time.Since(began) > joinTime { // nodes that start together wait briefly
				logged = true
				m.log.Error("this node cannot join its cluster", "error", m.Problem())
			}
		}
		select {
		case <-changes:
		case <-tick.C:
		case <-ctx.Done():
			return fmt.Errorf("waiting for the other nodes: %w", context.Cause(ctx))
		}
	}
	return nil
}

func (m *Monitor) setAwaited(nodes []Node) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.awaited, m.yielded = names(nodes), m.yielded || len(nodes) > 0
}

// Problem explains why AwaitOthers is waiting, and how to fix that. It returns "" if AwaitOthers is not waiting.
func (m *Monitor) Problem() string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.awaited == "" {
		return ""
	}
	return fmt.Sprintf("this node has met none of the nodes that use its database (%s): give it their CLUSTER_SECRET, GOSSIP_KEY and "+
		"CLUSTER_LABEL, check their GOSSIP_ADVERTISE, and open TCP and UDP on GOSSIP_PORT", m.awaited)
}
