package events

import (
	"context"

	"catbird/conversation"
)

// Mute implements [persistence.Alerts]. It sends [Preferences] to the account, like PutBookmark.
func (s *Store) Mute(ctx context.Context, convo, caller string, muted bool) error {
	err := s.Store.Mute(ctx, convo, caller, muted)
	if err == nil || conversation.CodeOf(err) == "" {
		s.hub.publisher.add(notification{Convo: convo, DID: caller, Kind: Preferences, Session: []byte(Preferences)})
	}
	return err
}

// WatchPreferences makes the subscription receive [Preferences].
func (s *Subscription) WatchPreferences() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.watchesPreferences = true
}

// deliverPreferences requires that h.mu is locked.
func (h *Hub) deliverPreferences(subscriptions []*Subscription, convo string) {
	e := h.encode(Event{Kind: Preferences, Convo: convo})
	for _, s := range subscriptions {
		if s.watchesPreferences {
			s.put(e)
		}
	}
}
