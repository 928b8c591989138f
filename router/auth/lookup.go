package auth

import (
	"context"

	"github.com/bluesky-social/indigo/atproto/syntax"
)

// LookUpHandle returns the DID that the domain of a handle names. The caller must check that the DID's document names
// the handle too. It has no cache and no limit.
func (r *DIDResolver) LookUpHandle(ctx context.Context, handle syntax.Handle) (syntax.DID, error) {
	return r.directory.ResolveHandle(ctx, handle)
}
