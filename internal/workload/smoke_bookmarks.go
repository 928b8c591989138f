package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// readPublicState expects a refusal, because the conversation is plain.
func (s *script) readPublicState(ctx context.Context) error {
	_, err := s.alice.GetPublicState(ctx, s.id, 1)
	if errors.Is(err, errMissingToken) {
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return checkEqual("error", catbird.NameOf(err), conversation.PublicStateNotFound)
}

// storeBookmark stores a bookmark and reads it back. The step is optional, because older token files lack
// these methods.
func (s *script) storeBookmark(ctx context.Context) error {
	var got catbird.Bookmark
	err := s.alice.PutBookmark(ctx, s.id, catbird.Bookmark{Bookmark: []byte(s.id), Roster: s.keys})
	if err == nil {
		got, err = s.alice.GetBookmark(ctx, s.id)
	}
	if errors.Is(err, errMissingToken) {
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return cmp.Or(err, checkEqual("bookmark", string(got.Bookmark), s.id))
}
