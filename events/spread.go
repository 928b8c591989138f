package events

import "time"

const (
	// returnsPerSecond is the rate at which the clients of a failed node should connect to the others.
	returnsPerSecond = 200
	// maxSpreadSeconds limits the time over which those clients spread their attempts. A client cannot tell a failure
	// of its own network from a failure of the node, so it waits in both cases.
	maxSpreadSeconds = 10
)

// spreadSeconds returns the time over which this node's clients should spread their attempts to reconnect if the node
// fails.
func (h *Hub) spreadSeconds() int { return min(h.Subscriptions()/returnsPerSecond, maxSpreadSeconds) }

// Move asks n subscribers to reconnect within the given time, so that the load balancer can choose other nodes for
// them. It returns immediately.
func (h *Hub) Move(n int, within time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, subscriptions := range h.accounts { // begins at a random account
		for _, s := range subscriptions {
			if n <= 0 {
				return
			}
			s.Reconnect(within)
			n--
		}
	}
}
