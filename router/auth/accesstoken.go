package auth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// AccessTokenStore stores the hashes of access tokens for all nodes.
// [persistence.AccessTokens] documents its methods.
type AccessTokenStore interface {
	persistence.Revocations
	DeviceKey(ctx context.Context, did, device string) (persistence.DeviceKey, error)
	AddAccessToken(ctx context.Context, hash []byte, did, device string, origin persistence.TokenOrigin, lifetime time.Duration, max int) (expires time.Time, err error)
	FindAccessTokens(ctx context.Context, hashes [][]byte) ([]persistence.ValidToken, error)
	DeleteAccessTokens(ctx context.Context, account string, hash []byte) ([]persistence.AccessToken, error)
}

const (
	accessTokenLifetime  = time.Hour
	accessTokenBytes     = 24 // of randomness
	accessTokenLength    = accessTokenBytes * 4 / 3
	accessTokensPerOwner = 100 // from service tokens, and from each device's key
	// maxAccessTokenLookups limits concurrent lookups, so that bogus tokens cannot use
	// all connections to the database.
	maxAccessTokenLookups = 16
)

// IsAccessToken reports whether token has the form of an access token. Service tokens are
// always longer.
func IsAccessToken(token string) bool { return len(token) == accessTokenLength }

// CreateAccessToken returns a new access token, with which caller can call every method on every
// node until it expires. If the account has too many tokens, the oldest one is revoked. It returns
// ExpiredToken if the account has revoked origin.
func (v *Verifier) CreateAccessToken(ctx context.Context, caller, device string, origin persistence.TokenOrigin) (token string, expires time.Time, err error) {
	var random [accessTokenBytes]byte
	rand.Read(random[:]) // never fails
	token = base64.RawURLEncoding.EncodeToString(random[:])
	hash := sha256.Sum256([]byte(token))
	expires, err = v.config.AccessTokens.AddAccessToken(ctx, hash[:], caller, device, origin, accessTokenLifetime, accessTokensPerOwner)
	if conversation.CodeOf(err) == conversation.ExpiredToken {
		v.ForgetRevocation(caller)
		return "", time.Time{}, err
	}
	if err != nil {
		return "", time.Time{}, fmt.Errorf("store an access token: %w", err)
	}
	if v.config.SessionCreated != nil {
		v.config.SessionCreated(ctx, caller)
	}
	return token, expires, nil
}

// DeleteAccessTokens revokes the access token with which caller has authenticated. If token is
// a service token, it revokes all access tokens of the caller's account. Other nodes that have a
// token in their cache accept it for up to another minute.
func (v *Verifier) DeleteAccessTokens(ctx context.Context, caller, token string) error {
	return v.forgetDeleted(v.config.AccessTokens.DeleteAccessTokens(ctx, conversation.Account(caller), hashOf(token)))
}

// hashOf returns the hash of an access token, or nil for a service token.
func hashOf(token string) []byte {
	if !IsAccessToken(token) {
		return nil
	}
	sum := sha256.Sum256([]byte(token))
	return sum[:]
}

func (v *Verifier) forgetDeleted(deleted []persistence.AccessToken, err error) error {
	if err != nil {
		return fmt.Errorf("delete access tokens: %w", err)
	}
	for _, t := range deleted {
		v.Forget([sha256.Size]byte(t.Hash))
	}
	return nil
}

// Forget removes an access token from this node's cache, so that its next use is checked
// against the store.
func (v *Verifier) Forget(hash [sha256.Size]byte) { v.accessTokens.forget(hash) }

// verifyAccessToken returns the DID that the token was created for.
func (v *Verifier) verifyAccessToken(ctx context.Context, token string) (caller Caller, err error) {
	sum := sha256.Sum256([]byte(token))
	if c := v.accessTokens.get(sum, v.config.Clock()); c != nil {
		v.metrics.cacheHits.Inc()
		return c.caller(), nil
	}
	if ctx.Value(cachedKeysOnly{}) != nil {
		return Caller{}, errCachedKeysOnly
	}
	caller, err = v.tokenLookups.lookUp(ctx, sum)
	switch {
	case err != nil:
		return Caller{}, fmt.Errorf("find an access token: %w", err)
	case caller.DID == "":
		return Caller{}, errSessionEnded
	}
	return caller, nil
}
