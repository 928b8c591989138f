package events

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// PutBookmark implements [persistence.Bookmarks]. It sends [Bookmark] to the account, also after an error
// whose outcome may be unknown. Nodes without that event ignore the notification, because no
// subscription has its session.
func (s *Store) PutBookmark(ctx context.Context, convo, caller string, b persistence.Bookmark) error {
	err := s.Store.PutBookmark(ctx, convo, caller, b)
	if err == nil || conversation.CodeOf(err) == "" {
		s.hub.publisher.add(notification{Convo: convo, DID: caller, Kind: Bookmark, Session: []byte(Bookmark)})
	}
	return err
}

// WatchBookmarks makes the subscription receive [Bookmark].
func (s *Subscription) WatchBookmarks() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.watchesBookmarks = true
}

// deliverBookmark requires that h.mu is locked.
func (h *Hub) deliverBookmark(subscriptions []*Subscription, convo string) {
	e := h.encode(Event{Kind: Bookmark, Convo: convo})
	for _, s := range subscriptions {
		if s.watchesBookmarks {
			s.put(e)
		}
	}
}
