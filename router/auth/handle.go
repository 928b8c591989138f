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
	account, err := r.fetchIdentity(ctx, did)
	if err != nil {
		return "", err
	}
	if declared, err := account.DeclaredHandle(); err != nil || declared != handle.Normalize() {
		return "", fmt.Errorf("it names %s, but that account does not confirm it", did)
	}
	return did.String(), nil
}

// FindHandle is the reverse of ResolveHandle. Its error is [identity.ErrDIDNotFound] if the account does not exist.
func (r *DIDResolver) FindHandle(ctx context.Context, did string) (string, error) {
	account, err := r.fetchIdentity(ctx, syntax.DID(did))
	if err != nil {
		return "", err
	}
	handle, err := account.DeclaredHandle()
	if err != nil {
		return "", err
	}
	named, err := r.directory.ResolveHandle(ctx, handle)
	if err != nil {
		return "", err
	}
	if named.String() != did {
		return "", fmt.Errorf("%s declares the handle of %s", did, named)
	}
	return handle.String(), nil
}

func (r *DIDResolver) fetchIdentity(ctx context.Context, did syntax.DID) (identity.Identity, error) {
	directory := &r.directory
	if did.Method() == "plc" {
		directory = r.plc
	}
	document, err := directory.ResolveDID(ctx, did)
	if err != nil {
		return identity.Identity{}, err
	}
	return identity.ParseIdentity(document), nil
}
