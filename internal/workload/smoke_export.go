package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	catbird "catbird/clients/go"
)

// exportAccount erases nothing, because the accounts may be real ones.
func (s *script) exportAccount(ctx context.Context) error {
	page, err := s.bob.ExportAccount(ctx, 1, "")
	refusal := s.bob.DeleteAccount(ctx, "nothing")
	if errors.Is(err, errMissingToken) || errors.Is(refusal, errMissingToken) { // older token files lack them
		return fmt.Errorf("%w: %w", errOptional, errMissingToken)
	}
	return cmp.Or(err, checkEqual("the number of records", len(page.Records), 1),
		checkEqual("the error of an unconfirmed deletion", string(catbird.NameOf(refusal)), "InvalidRequest"))
}
