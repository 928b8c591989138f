package events

import "time"

const (
	// returnsPerSecond is the rate at which the clients of a failed node should connect to the others.
	returnsPerSecond = 200
	// maxSpreadSeconds limits how long that takes, because a client cannot tell its own network's failure from the node's.
	maxSpreadSeconds = 10
)

// spreadSeconds returns the time over which this node's clients should return if it fails.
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
