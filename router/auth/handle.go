package auth

import (
	"context"
	"fmt"

	"github.com/bluesky-social/indigo/atproto/identity"
	"github.com/bluesky-social/indigo/atproto/syntax"
)

// ResolveHandle returns the DID of a handle if each of them names the other. It is for operators, so
// it has no cache and no rate limit.
func (r *DIDResolver) ResolveHandle(ctx context.Context, handle syntax.Handle) (string, error) {
	did, err := r.directory.ResolveHandle(ctx, handle)
	if err != nil {
		return "", err
	}
	directory := &r.directory
	if did.Method() == "plc" {
		directory = r.plc
	}
	document, err := directory.ResolveDID(ctx, did)
	if err != nil {
		return "", err
	}
	account := identity.ParseIdentity(document)
	if declared, err := account.DeclaredHandle(); err != nil || declared != handle.Normalize() {
		return "", fmt.Errorf("it names %s, but that account does not confirm it", did)
	}
	return did.String(), nil
}
