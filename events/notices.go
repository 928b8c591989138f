package events

import (
	"context"

	"catbird/conversation"
	"catbird/persistence"
)

// PutNotice implements [persistence.Notices]. It sends [Convo] for a late deletion, which no message announces.
func (s *Store) PutNotice(ctx context.Context, convo string, kind conversation.NoticeKind, n persistence.Notice) (int64, error) {
	rev, err := s.Store.PutNotice(ctx, convo, kind, n)
	s.compareIfUnknown(err)
	if err == nil && rev > 0 {
		s.hub.publisher.add(notification{Convo: convo, Rev: rev, Updated: true})
	}
	return rev, err
}
