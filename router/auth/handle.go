package auth

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/bluesky-social/indigo/atproto/identity"
	"github.com/bluesky-social/indigo/atproto/identity/apidir"
	"github.com/bluesky-social/indigo/atproto/syntax"
)

type handleDirectory interface {
	ResolveHandle(ctx context.Context, handle syntax.Handle) (syntax.DID, error)
}

func newHandleDirectory(c ResolverConfig, public, private http.RoundTripper) handleDirectory {
	if c.HandleResolverURL != "" {
		client := &http.Client{Transport: statusTransport{next: private, allowHTTP: true}, Timeout: c.Timeout, CheckRedirect: refuseRedirect}
		return &apidir.APIDirectory{Client: client, Host: strings.TrimRight(c.HandleResolverURL, "/"), UserAgent: userAgent}
	}
	directory := newDirectory(statusTransport{next: public}, c.Timeout)
	// A handle's domain may redirect, such as to its www host. The transport checks each target.
	directory.HTTPClient.CheckRedirect = nil
	return &directory
}

// LookUpHandle returns the DID that the domain of a handle names. The caller must check that the DID's document names
// the handle too. It has no cache and no limit.
func (r *DIDResolver) LookUpHandle(ctx context.Context, handle syntax.Handle) (syntax.DID, error) {
	return r.handles.ResolveHandle(ctx, handle)
}

// ResolveHandle returns the DID of a handle if each of them names the other. It is for operators, so
// it has no cache and no rate limit.
func (r *DIDResolver) ResolveHandle(ctx context.Context, handle syntax.Handle) (string, error) {
	did, err := r.LookUpHandle(ctx, handle)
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
// If the account declares a handle that cannot be verified, it returns that handle together with the error.
func (r *DIDResolver) FindHandle(ctx context.Context, did string) (string, error) {
	account, err := r.fetchIdentity(ctx, syntax.DID(did))
	if err != nil {
		return "", err
	}
	handle, err := account.DeclaredHandle()
	if err != nil {
		return "", err
	}
	named, err := r.LookUpHandle(ctx, handle)
	if err == nil && named.String() != did {
		err = fmt.Errorf("%s declares the handle of %s", did, named)
	}
	return handle.String(), err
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
