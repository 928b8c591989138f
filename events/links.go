package events

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// PutLink implements [persistence.Links]. It sends [Links] to those who answer the link, like PutBookmark.
func (s *Store) PutLink(ctx context.Context, l persistence.Link, admins ...string) error {
	return s.announceLinks(append([]string{l.Creator}, admins...), s.Store.PutLink(ctx, l, admins...))
}

// DeleteLink implements [persistence.Links]. It sends [Links] to those who have answered the link.
func (s *Store) DeleteLink(ctx context.Context, creator string, key []byte) error {
	admins, err := s.LinkAdmins(ctx, creator, key)
	if err != nil {
		return err
	}
	return s.announceLinks(append(admins, creator), s.Store.DeleteLink(ctx, creator, key))
}

// RefuseJoinRequest implements [persistence.Links]. It sends [Links] to those who answer the link.
func (s *Store) RefuseJoinRequest(ctx context.Context, creator string, key []byte, account string) error {
	admins, err := s.LinkAdmins(ctx, creator, key)
	if err != nil {
		return err
	}
	return s.announceLinks(append(admins, creator), s.Store.RefuseJoinRequest(ctx, creator, key, account))
}

// RequestToJoin implements [persistence.Links]. It sends [Links] to those who answer the link and calls OnInvited,
// unless the request is repeated.
func (s *Store) RequestToJoin(ctx context.Context, r persistence.JoinRequest) (persistence.JoinState, error) {
	admins, err := s.LinkAdmins(ctx, r.Creator, r.Key)
	if err != nil {
		return persistence.JoinState{}, err
	}
	state, err := s.Store.RequestToJoin(ctx, r)
	if isNew, _ := state.Admit(); !isNew {
		return state, err
	}
	if s.OnInvited != nil {
		s.OnInvited(state.Convo, r.CreatedAt) // the notifier reads whether the request was stored
	}
	return state, s.announceLinks(append(admins, r.Creator), err)
}

// announceLinks sends the event unless err is a refusal, and returns err.
func (s *Store) announceLinks(accounts []string, err error) error {
	if err == nil || conversation.CodeOf(err) == "" {
		for _, did := range accounts {
			s.hub.publisher.add(notification{DID: did, Kind: Links, Session: []byte(Links)})
		}
	}
	return err
}

// WatchLinks makes the subscription receive [Links].
func (s *Subscription) WatchLinks() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.watchesLinks = true
}

// deliverLinks requires that h.mu is locked.
func (h *Hub) deliverLinks(subscriptions []*Subscription) {
	e := h.encode(Event{Kind: Links})
	for _, s := range subscriptions {
		if s.watchesLinks {
			s.put(e)
		}
	}
}
