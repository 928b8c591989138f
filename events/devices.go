package events

import (
	"context"

	"catbird/persistence"
)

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

// DeleteOtherAccessTokens implements [persistence.Revocations]. It also ends the subscriptions that use
// the tokens.
func (s *Store) DeleteOtherAccessTokens(ctx context.Context, account string, keep []byte) ([]persistence.AccessToken, error) {
	deleted, err := s.Store.DeleteOtherAccessTokens(ctx, account, keep)
	if err == nil {
		s.endSessions(deleted)
	}
	return deleted, err
}

// OnSessionEnd sets a function that is called when a session of a subscribed DID has ended on any
// node, before its subscriptions end. f must not block or call the hub.
func (h *Hub) OnSessionEnd(f func(did string, session []byte)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.onSessionEnd = f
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
