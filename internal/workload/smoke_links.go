package workload

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"errors"
	"fmt"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

// tryLink calls the methods of invitation links. It expects refusals, because a plain conversation cannot have a link.
func (s *script) tryLink(ctx context.Context) error {
	key := make([]byte, ed25519.PublicKeySize)
	_, err := s.alice.GetLinks(ctx)
	if errors.Is(err, errMissingToken) {
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	putErr := s.alice.PutLink(ctx, catbird.Link{ConvoID: s.id, LinkKey: key, Record: key, ExpiresAt: time.Now().Add(24 * time.Hour)})
	_, joinErr := s.bob.RequestToJoin(ctx, catbird.JoinRequest{Creator: s.alice.DID(), LinkKey: key, Signature: key})
	return cmp.Or(err,
		checkEqual("error of putLink", catbird.NameOf(putErr), conversation.InvalidRequest),
		checkEqual("error of requestToJoin", catbird.NameOf(joinErr), conversation.LinkNotFound),
		s.alice.RefuseJoinRequest(ctx, key, s.bob.DID()), s.alice.DeleteLink(ctx, key))
}
