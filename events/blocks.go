package events

import (
	"context"

	"catbird/persistence"
)

// Block implements [persistence.Blocks]. It ends the subscriptions to the invitations that it hides,
// and sends [Preferences] for the direct conversation with the blocked account.
func (s *Store) Block(ctx context.Context, caller, blocked string, limit int) ([]persistence.Invitation, error) {
	hidden, err := s.Store.Block(ctx, caller, blocked, limit)
	s.compareIfUnknown(err)
	for _, i := range hidden {
		s.hub.publisher.add(notification{Convo: i.Convo, Compare: true})
	}
	if err != nil {
		return hidden, err
	}
	direct, err := s.DirectConvo(ctx, caller, blocked)
	if direct == "" {
		return hidden, err
	}
	return hidden, s.announcePreferences(direct, caller, err)
}

// Unblock implements [persistence.Blocks]. It announces the invitations that it reveals.
func (s *Store) Unblock(ctx context.Context, caller, blocked string) ([]persistence.Invitation, error) {
	revealed, err := s.Store.Unblock(ctx, caller, blocked)
	s.compareIfUnknown(err)
	for _, i := range revealed {
		s.hub.publisher.add(notification{Convo: i.Convo, DID: i.DID, Kind: Convo})
	}
	return revealed, err
}
