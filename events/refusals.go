package events

// EndRefused ends the subscriptions of each DID for which check returns an error. check must not block
// or call the hub.
func (h *Hub) EndRefused(check func(did string) error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for did, subscriptions := range h.accounts {
		if check(did) == nil {
			continue
		}
		for _, s := range subscriptions {
			s.Reconnect(0)
		}
	}
}
