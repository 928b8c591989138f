package events

import "context"

// ServiceTokens is the session of subscriptions that were opened with a service token.
const ServiceTokens = "service tokens"

// RevokeTokens implements [persistence.Revocations]. It also ends the subscriptions of did that were
// opened with a service token.
func (s *Store) RevokeTokens(ctx context.Context, did string, until int64) error {
	err := s.Store.RevokeTokens(ctx, did, until)
	if err == nil {
		s.hub.publisher.add(notification{DID: did, Session: []byte(ServiceTokens)})
	}
	return err
}

// announceDevices sends [Devices] to an account. Nodes without that event ignore the notification,
// because no subscription has its session.
func (s *Store) announceDevices(did string) {
	s.hub.publisher.add(notification{DID: did, Kind: Devices, Session: []byte(Devices)})
}

// WatchDevices makes the subscription receive [Devices].
func (s *Subscription) WatchDevices() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.watchesDevices = true
}

// deliverDevices requires that h.mu is locked.
func (h *Hub) deliverDevices(subscriptions []*Subscription) {
	e := h.encode(Event{Kind: Devices})
	for _, s := range subscriptions {
		if s.watchesDevices {
			s.put(e)
		}
	}
}
