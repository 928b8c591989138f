package auth

import (
	"context"
	"fmt"
	"time"

	"catbird/conversation"
	"catbird/mls"
)

const (
	// algDevice marks a token that a device has signed with its MLS key. Its kid is the device's id.
	algDevice = "MLS"
	// deviceLabel keeps the signatures of tokens apart from everything else that the key signs.
	deviceLabel = "Catbird session"
	// deviceMethod is the only method that accepts such a token.
	deviceMethod      = "blue.catbird.mls.createSession"
	maxDeviceLifetime = 2 * time.Minute
)

// ErrUnknownDeviceKey refuses a token that a device has signed with a key that the server does not have. The device
// must start a session with a service token first.
var ErrUnknownDeviceKey = conversation.NewError(conversation.UnknownDeviceKey, "this key cannot start a session: send it with a service token first")

var errDeviceRemoved = conversation.NewError(conversation.DeviceRemoved, "this device was removed from the account")

// RemovedError refuses the token of a removed device.
type RemovedError struct {
	// ErasedAt is the time of the account's last erasure, or nil.
	ErasedAt *time.Time
}

// Error returns the code and the message.
func (*RemovedError) Error() string { return errDeviceRemoved.Error() }

// Unwrap returns the error of the API, whose code is DeviceRemoved.
func (*RemovedError) Unwrap() error { return errDeviceRemoved }

// checkDeviceToken verifies a device's token, whose other claims are valid, with the stored key.
func (v *Verifier) checkDeviceToken(ctx context.Context, t *token) error {
	c := &t.claims
	switch {
	case c.LXM != deviceMethod:
		return invalid("a device's token is valid only for createSession")
	case c.ID == "":
		return invalid("the token has no jti claim")
	case ctx.Value(cachedKeysOnly{}) != nil:
		return errCachedKeysOnly
	}
	select {
	case v.lookups <- struct{}{}:
		defer func() { <-v.lookups }()
	case <-ctx.Done():
		return ctx.Err()
	}
	stored, err := v.config.AccessTokens.DeviceKey(ctx, c.Issuer, c.device)
	switch {
	case err != nil:
		return fmt.Errorf("find a device's key: %w", err)
	case stored.Removed:
		return &RemovedError{ErasedAt: stored.ErasedAt}
	case !mls.VerifyEd25519(stored.Key, deviceLabel, []byte(t.signed), t.signature):
		return ErrUnknownDeviceKey
	}
	return nil
}
