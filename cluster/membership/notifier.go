package membership

import "sync"

// Notifier wakes subscribers after a change. Several changes may be coalesced into one wakeup.
// The zero value is ready for use.
type Notifier struct {
	mu          sync.Mutex
	subscribers map[chan struct{}]struct{}
}

// Subscribe returns a channel that receives after each change until cancel is
// called.
func (n *Notifier) Subscribe() (changes <-chan struct{}, cancel func()) {
	ch := make(chan struct{}, 1)
	return ch, n.SubscribeTo(ch)
}

// SubscribeTo is like Subscribe, but uses the caller's channel, which must have a buffer
// of 1 and may be subscribed to several notifiers.
func (n *Notifier) SubscribeTo(ch chan struct{}) (cancel func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.subscribers == nil {
		n.subscribers = map[chan struct{}]struct{}{}
	}
	n.subscribers[ch] = struct{}{}
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		delete(n.subscribers, ch)
	}
}

// WakeAll wakes all subscribers. It does not block.
func (n *Notifier) WakeAll() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for ch := range n.subscribers {
		wake(ch)
	}
}

// wake sends to ch, which has a buffer of 1, unless it is full.
func wake(ch chan struct{}) {
	select {
	case ch <- struct{}{}:
	default:
	}
}
