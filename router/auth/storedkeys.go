package auth

import (
	"context"

	"github.com/bluesky-social/indigo/atproto/atcrypto"
	"github.com/bluesky-social/indigo/atproto/syntax"

	"catbird/conversation"
	"catbird/persistence"
)

// StoreKey stores the cached key of a caller's did:plc, so that all nodes accept it during an outage of the
// directory, also after a restart. Call it only for a verified caller: anyone can have a key fetched.
func (r *DIDResolver) StoreKey(ctx context.Context, caller string) {
	did := syntax.DID(conversation.Account(caller))
	r.mu.Lock()
	cached, ok := r.keys.Peek(string(did))
	r.mu.Unlock()
	if r.config.Store == nil || !ok || cached.failure != nil || did.Method() != methodPLC {
		return
	}
	k := persistence.SigningKey{Key: cached.key.Multibase(), Age: r.config.Clock().Sub(cached.fetched)}
	if err := r.config.Store.SaveSigningKey(ctx, string(did), k); err != nil {
		r.log.WarnContext(ctx, "cannot store the key of a DID document", "did", did, "error", err)
	}
}

// newestKnown returns the stored key of did if another node has fetched it later than the cached one.
func (r *DIDResolver) newestKnown(did syntax.DID, cached lookupResult) lookupResult {
	if r.config.Store == nil || did.Method() != methodPLC {
		return cached
	}
	ctx, cancel := context.WithTimeout(r.ctx, r.config.Timeout)
	defer cancel()
	stored, err := r.config.Store.SigningKey(ctx, string(did))
	if err != nil {
		r.log.Warn("cannot read the stored key of a DID document", "did", did, "error", err)
	}
	key, err := atcrypto.ParsePublicMultibase(stored.Key)
	fetched := r.config.Clock().Add(-stored.Age)
	if err != nil || fetched.Before(cached.answered) {
		return cached
	}
	return lookupResult{key: key, fetched: fetched, answered: fetched}
}
