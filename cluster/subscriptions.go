package cluster

import (
	"time"

	"catbird/cluster/membership"
)

// Incarnation identifies one run of a node.
type Incarnation struct {
	Name    string
	Started time.Time
}

// CompareSubscriptions publishes the number of this node's subscriptions, and returns the numbers that the other ready
// nodes have published. It does not block.
func (c *Cluster) CompareSubscriptions(own int) map[Incarnation]int {
	c.Members.SetSubscriptions(own)
	others := map[Incarnation]int{}
	for _, m := range c.peers().Members() {
		if n, ok := c.Members.Subscriptions(m); ok && m.State == membership.Ready {
			others[Incarnation{m.Name, m.Started}] = n
		}
	}
	return others
}
