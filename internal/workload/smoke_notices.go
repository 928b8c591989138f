package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// storeNotice stores a notice and reads it back. The step is optional, because older token files lack these
// methods.
func (s *script) storeNotice(ctx context.Context) error {
	const kind = string(conversation.NoticeDeletion)
	var got catbird.NoticesPage
	err := s.alice.PutNotice(ctx, s.id, kind, []byte(s.id))
	if err == nil {
		got, err = s.alice.GetNotices(ctx, s.id, kind, "")
	}
	if errors.Is(err, errMissingToken) {
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return cmp.Or(err, checkEqual("notices", len(got.Notices), 1))
}
