package events

import (
	"context"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// Mute implements [persistence.Alerts]. It sends [Preferences] to the account, like PutBookmark.
func (s *Store) Mute(ctx context.Context, convo, caller string, mode persistence.MuteMode) error {
	return s.announcePreferences(convo, caller, s.Store.Mute(ctx, convo, caller, mode))
}

// Archive implements [persistence.Archiving]. It sends [Preferences] to the account.
func (s *Store) Archive(ctx context.Context, convo, caller string, at time.Time) error {
	return s.announcePreferences(convo, caller, s.Store.Archive(ctx, convo, caller, at))
}

// announcePreferences sends the event unless err is a refusal, and returns err.
func (s *Store) announcePreferences(convo, caller string, err error) error {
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
