// Package rebalance moves open subscriptions to a node that has joined the cluster.
//
// A load balancer places only new connections, and a subscription lasts for an hour. So a node that has clearly more
// subscriptions than a new one asks a few of its clients each second to reconnect, until the two are close.
//
// Nodes cannot choose where a client lands. If the load balancer prefers some nodes, or does not know the new one,
// the numbers never meet. Moving therefore ends ten minutes after the new node has become ready.
package rebalance

import (
	"context"
	"log/slog"
	"time"

	"catbird/cluster"
)

const (
	// Interval is how often a node calls [Balancer.Run].
	Interval = time.Second
	// In each interval, a node moves 1/movedOneIn of its subscriptions.
	movedOneIn = 200
	// newFor is how long a node counts as new.
	newFor = 10 * time.Minute
	// A node moves nothing if the difference between two nodes is at most minGap subscriptions, or at most 1/gapOneIn
	// of the larger number.
	minGap   = 200
	gapOneIn = 5
)

// Hub has this node's subscriptions. [catbird/events.Hub] documents its methods.
type Hub interface {
	Subscriptions() int
	Move(n int, within time.Duration)
}

// Balancer moves the subscriptions of one node.
type Balancer struct {
	hub     Hub
	compare func(own int) map[cluster.Incarnation]int
	log     *slog.Logger

	readySince map[cluster.Incarnation]time.Time
	moving     bool
}

// New returns a Balancer. compare is [cluster.Cluster.CompareSubscriptions].
func New(hub Hub, compare func(own int) map[cluster.Incarnation]int, log *slog.Logger) *Balancer {
	return &Balancer{hub: hub, compare: compare, log: log}
}

// Run moves the subscriptions of one [Interval]. It never fails, and must not run concurrently with itself.
func (b *Balancer) Run(context.Context) error {
	own := b.hub.Subscriptions()
	others := b.compare(own)
	since := make(map[cluster.Incarnation]time.Time, len(others))
	total, fewest := own, own // fewest becomes the lowest count among the new nodes
	for node, n := range others {
		first, known := b.readySince[node]
		if !known {
			first = time.Now()
		}
		since[node], total = first, total+n
		if time.Since(first) < newFor {
			fewest = min(fewest, n)
		}
	}
	b.readySince = since
	moving := own-fewest > max(minGap, own/gapOneIn) && own > total/(len(others)+1)
	if moving && !b.moving {
		b.log.Info("moving subscriptions to a new node", "subscriptions", own, "new_node_subscriptions", fewest)
	}
	if b.moving = moving; moving {
		b.hub.Move(own/movedOneIn, Interval)
	}
	return nil
}
