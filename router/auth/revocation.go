package auth

import (
	"context"
	"crypto/sha256"
	"fmt"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

// usualLifetime is the lifetime of a service token if its requester names none.
const usualLifetime = time.Minute

var errSessionEnded = conversation.NewError(conversation.ExpiredToken, "the access token has expired or its session was deleted")

// Origin returns when a verified token was issued. It reads an access token from the store, without
// the cache, and returns ExpiredToken if its session has ended.
func (v *Verifier) Origin(ctx context.Context, token string) (*persistence.TokenOrigin, error) {
	if !IsAccessToken(token) {
		t, err := parseToken(token)
		if err != nil {
			return nil, err
		}
		return v.originOf(&t.claims), nil
	}
	hash := sha256.Sum256([]byte(token))
	origin, err := v.config.AccessTokens.AccessTokenOrigin(ctx, hash[:])
	if err != nil {
		return nil, fmt.Errorf("find an access token: %w", err)
	}
	if origin == nil {
		v.Forget(hash)
		return nil, errSessionEnded
	}
	return origin, nil
}

func (v *Verifier) originOf(c *claims) *persistence.TokenOrigin {
	now := v.config.Clock()
	if c.Issued != nil {
		return &persistence.TokenOrigin{Issued: c.issued.Unix(), Earliest: c.issued.Unix(), AheadMs: max(0, c.issued.Sub(now).Milliseconds())}
	}
	return &persistence.TokenOrigin{
		Issued:   min(now.Unix(), c.expires.Add(-usualLifetime).Unix()),
		Earliest: c.expires.Add(-v.maxLifetime(c)).Unix(),
	}
}

// CheckRevocation returns ExpiredToken if caller's account has revoked the tokens of this origin.
func (v *Verifier) CheckRevocation(ctx context.Context, caller string, origin *persistence.TokenOrigin) error {
	until, err := v.config.AccessTokens.RevokedUntil(ctx, conversation.Account(caller))
	if err != nil {
		return fmt.Errorf("find a revocation: %w", err)
	}
	return origin.Check(until)
}

// Revoke revokes the tokens that were issued for caller's account so far. origin is that of the
// request's own token, which shows whether the issuer's clock is ahead.
//
// Tokens state their time in whole seconds. Revoke therefore first waits until the issuer's next
// second has begun, for at most two seconds, so that a token that is issued afterwards is valid.
func (v *Verifier) Revoke(ctx context.Context, caller string, origin *persistence.TokenOrigin) error {
	issuerTime := v.config.Clock().Add(time.Duration(origin.AheadMs) * time.Millisecond)
	until := issuerTime.Unix()
	if origin.AheadMs > 0 {
		until++ // the clock may be up to a second further ahead than iat shows
	}
	timer := time.NewTimer(time.Unix(until+1, 0).Sub(issuerTime))
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := v.config.AccessTokens.RevokeTokens(ctx, caller, until); err != nil {
		return fmt.Errorf("revoke tokens: %w", err)
	}
	return nil
}
