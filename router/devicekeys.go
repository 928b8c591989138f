package router

import (
	"bytes"
	"crypto/ed25519"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
)

// A service token admits a device, which can then start sessions with its own key.

// checkSignatureKey validates the key that a request to createSession wants to store, if there is one.
func checkSignatureKey(in *createSessionInput, origin *persistence.TokenOrigin) error {
	switch {
	case len(in.SignatureKey) == 0:
		return nil
	case origin.Device != "":
		return errNeedsServiceToken
	case len(in.SignatureKey) != ed25519.PublicKeySize:
		return conversation.NewError(conversation.InvalidRequest, "signatureKey: must be an Ed25519 key of %d bytes", ed25519.PublicKeySize)
	}
	return nil
}

// startKeySession starts the session of a device that has signed the request's token. It reads the key again
// afterwards, because a concurrent removal may have missed the new session.
func (rt *Router) startKeySession(r *request, device string, origin *persistence.TokenOrigin) (token string, expires time.Time, err error) {
	if device != origin.Device {
		return "", time.Time{}, conversation.NewError(conversation.InvalidToken, "the token is for another device")
	}
	before, err := rt.config.Store.DeviceKey(r.ctx, r.caller, device)
	if err != nil {
		return "", time.Time{}, err
	}
	if status := rt.config.AccountStatus; len(before.Key) == 0 || status != nil && status.Disowns(r.ctx, r.caller, device, before.Key) {
		return "", time.Time{}, auth.ErrUnknownDeviceKey
	}
	if token, expires, err = rt.startSession(r, device, origin); err != nil {
		return "", time.Time{}, err
	}
	after, err := rt.config.Store.DeviceKey(r.ctx, r.caller, device)
	if err == nil && !bytes.Equal(after.Key, before.Key) {
		err = auth.ErrUnknownDeviceKey
	}
	return token, expires, err
}
