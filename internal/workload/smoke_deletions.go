package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
)

func (s *script) deleteMessage(ctx context.Context) error {
	err := s.alice.DeleteMessages(ctx, s.id, s.first.seq)
	if errors.Is(err, errMissingToken) { // older token files lack it
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	if err != nil {
		return err
	}
	got, err := s.bob.GetMessages(ctx, catbird.GetMessages{ConvoID: s.id, SinceSeq: new(s.first.seq - 1), Limit: 1, Deleted: true})
	return cmp.Or(err, checkEqual("messages", len(got.Messages), 0), checkEqual("tombstones", len(got.Deleted), 1))
}
