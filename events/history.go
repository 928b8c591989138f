package events

import (
	"context"

	"catbird/persistence"
)

// CreateHistoryRequest implements [persistence.HistoryRequests]. Like the other changes of a request,
// it sends [Devices] to the account, even after an error, whose outcome may be unknown.
func (s *Store) CreateHistoryRequest(ctx context.Context, did string, r persistence.HistoryRequest) error {
	defer s.announceDevices(did)
	return s.Store.CreateHistoryRequest(ctx, did, r)
}

// UpdateHistoryRequest implements [persistence.HistoryRequests].
func (s *Store) UpdateHistoryRequest(ctx context.Context, did string, u persistence.HistoryUpdate) error {
	defer s.announceDevices(did)
	return s.Store.UpdateHistoryRequest(ctx, did, u)
}

// DeleteHistoryRequest implements [persistence.HistoryRequests].
func (s *Store) DeleteHistoryRequest(ctx context.Context, did, id string) error {
	defer s.announceDevices(did)
	return s.Store.DeleteHistoryRequest(ctx, did, id)
}
