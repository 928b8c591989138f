package persistence

import (
	"context"
	"time"

	"catbird/conversation"
)

// Revocations stores, for each account, the time up to which its tokens are revoked. Times are Unix
// seconds by the clock of the account's token issuer.
type Revocations interface {
	// RevokeTokens revokes the tokens of did's account that were issued up to and including the
	// second until. It never shortens an earlier revocation.
	RevokeTokens(ctx context.Context, did string, until int64) error
	// RevokedUntil returns the last revoked second of an account, or 0.
	RevokedUntil(ctx context.Context, account string) (int64, error)
	// DeleteOtherAccessTokens deletes the access tokens of an account, except the one with the hash
	// keep, which may be nil. It returns the deleted tokens.
	DeleteOtherAccessTokens(ctx context.Context, account string, keep []byte) ([]AccessToken, error)
	// AccessTokenOrigin returns the origin that an access token was stored with, or nil if the token
	// is not valid.
	AccessTokenOrigin(ctx context.Context, hash []byte) (*TokenOrigin, error)
}

// TokenOrigin describes when a service token was issued. An access token inherits it.
type TokenOrigin struct {
	// Issued is the token's iat. Without that claim, it is an estimate, and Earliest is a lower bound.
	Issued, Earliest int64
	// AheadMs is how far the issuer's clock is at least ahead of the server's, or 0.
	AheadMs int64
	// Device is the device that has signed the token with its own key, or "" for a service token.
	Device string
}

// Check returns ExpiredToken if the token was issued up to the second revokedUntil. A nil origin passes.
func (o *TokenOrigin) Check(revokedUntil int64) error {
	if o == nil || revokedUntil == 0 || o.Issued > revokedUntil {
		return nil
	}
	return conversation.NewError(conversation.ExpiredToken, "the token was issued before %s, when the account removed a device or ended its sessions",
		time.Unix(revokedUntil+1, 0).UTC().Format(time.RFC3339))
}

// CheckUpload is like Check, but requires proof that the token is newer if the device is not registered.
// The key of a device never registers one.
func (o *TokenOrigin) CheckUpload(revokedUntil int64, registered bool) error {
	if o != nil && o.Device != "" && !registered {
		return conversation.NewError(conversation.ExpiredToken, "the session has ended with its device")
	}
	if err := o.Check(revokedUntil); err != nil || o == nil || revokedUntil == 0 || registered || o.Earliest > revokedUntil {
		return err
	}
	return conversation.NewError(conversation.ExpiredToken, "the account has recently revoked its tokens: register the device with a token that has an iat claim")
}
