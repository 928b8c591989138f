package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	catbird "catbird/clients/go"
)

// requestHistory leaves the request unanswered, so the device's own key must be ignored.
func (s *script) requestHistory(ctx context.Context) error {
	id := s.id + s.id
	if err := s.bob.CreateHistoryRequest(ctx, id); errors.Is(err, errMissingToken) { // older token files lack it
		return fmt.Errorf("%w: %w", errOptional, err)
	} else if err != nil {
		return err
	}
	updateErr := s.bob.SetHistoryKey(ctx, id, []byte("too early"))
	requests, err := s.bob.GetHistoryRequests(ctx)
	open := slices.ContainsFunc(requests, func(r catbird.HistoryRequest) bool { return r.RequestID == id && len(r.RequesterKey) == 0 })
	return cmp.Or(updateErr, err, checkEqual("listed without a key", open, true), s.bob.DeleteHistoryRequest(ctx, id))
}
