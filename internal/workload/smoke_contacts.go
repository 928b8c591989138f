package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
)

// findContacts creates no direct conversation, because real accounts can have only one.
func (s *script) findContacts(ctx context.Context) error {
	const nobody = "did:example:catbirdctl-smoke"
	reachable, err := s.alice.GetReachable(ctx, []string{s.bob.DID(), nobody}, suite)
	direct, directErr := s.alice.GetDirect(ctx, nobody)
	if err = cmp.Or(err, directErr); errors.Is(err, errMissingToken) { // older token files lack them
		return fmt.Errorf("%w: %w", errOptional, err)
	}
	return cmp.Or(err, checkEqual("reachable", fmt.Sprint(reachable), "["+s.bob.DID()+"]"), checkEqual("the direct conversation", direct, ""))
}
