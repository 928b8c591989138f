package main

import (
	"time"

	"catbird/test/linearizability"
)

// shutdown is a planned shutdown of a node. Times are on the history's clock.
type shutdown struct {
	node      string
	began     time.Duration // SIGTERM was sent
	exited    time.Duration // the process has exited
	restarted time.Duration // ready again; 0: not yet
}

// covers reports whether the attempt may have reached the node when it had stopped listening. A
// client may have chosen the node just before.
func (s shutdown) covers(op linearizability.Op) bool {
	return op.Node == s.node && op.Return >= s.began && (s.restarted == 0 || op.Call <= s.restarted)
}

// lastKnownListening returns the start of the last attempt that the node responded to before it
// exited.
func (s shutdown) lastKnownListening(ops []linearizability.Op) (last time.Duration) {
	for _, op := range ops {
		if op.Node == s.node && op.Call < s.exited && isConclusive(op) {
			last = max(last, op.Call)
		}
	}
	return last
}

// shutdownFailureFilter returns a function that reports whether an attempt without a response is
// acceptable: a client addressed the node directly, after the node had stopped listening for a
// planned shutdown. An error response is never acceptable, nor is a missing response while the node
// still responded to other requests.
func shutdownFailureFilter(ops []linearizability.Op, shutdowns []shutdown) func(linearizability.Op) bool {
	last := make([]time.Duration, len(shutdowns))
	for i, s := range shutdowns {
		last[i] = s.lastKnownListening(ops)
	}
	return func(op linearizability.Op) bool {
		if c := responseCode(op); c != unreachable && c != noResponse {
			return false
		}
		for i, s := range shutdowns {
			if s.covers(op) && op.Return > last[i] {
				return true
			}
		}
		return false
	}
}
