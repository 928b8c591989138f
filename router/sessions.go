package router

import (
	"bytes"
	"crypto/ed25519"
	"crypto/sha256"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
	"catbird/router/xrpc"
)

// A session is an access token of the client API. It has nothing to do with the sessions of
// nodes in package cluster/session.

type createSessionInput struct {
	DeviceID     string       `json:"deviceId"`
	SignatureKey xrpc.Bytes   `json:"signatureKey"`
	Link         *joinRequest `json:"link"`
}

type createSessionOutput struct {
	AccessToken string    `json:"accessToken"`
	ExpiresAt   xrpc.Time `json:"expiresAt"`
	ServerTime  xrpc.Time `json:"serverTime"`
	Features    []string  `json:"features"`
	KeyStored   bool      `json:"keyStored,omitempty"`

	RetentionSeconds    *int64 `json:"retentionSeconds,omitempty"`
	MinRetentionSeconds *int64 `json:"minRetentionSeconds,omitempty"`
}

// createSession exchanges a service token or a device's token for an access token. An access token cannot create
// another one, so a stolen one is of no use after an hour.
func (rt *Router) createSession(r *request, in *createSessionInput) (createSessionOutput, error) {
	if auth.IsAccessToken(r.token) {
		return createSessionOutput{}, conversation.NewError(conversation.InvalidToken, "a session can only be created with a service token")
	}
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return createSessionOutput{}, err
	}
	origin, err := rt.config.Verifier.Origin(r.ctx, r.token)
	if err != nil {
		return createSessionOutput{}, err
	}
	if err := checkSignatureKey(in, origin); err != nil {
		return createSessionOutput{}, err
	}
	if r.unlisted != nil {
		if err := rt.admitVisitor(r, in.Link); err != nil {
			return createSessionOutput{}, err
		}
	}
	start := rt.startSession
	if origin.Device != "" {
		start = rt.startKeySession
	}
	token, expires, err := start(r, in.DeviceID, origin)
	out := createSessionOutput{AccessToken: token, ExpiresAt: xrpc.Time{Time: expires}, ServerTime: viewTime(rt.now()), Features: rt.features()}
	out.RetentionSeconds, out.MinRetentionSeconds = new(int64(rt.config.Policy.Retention.Seconds())), new(int64(rt.config.Policy.MinRetention().Seconds()))
	if err == nil && len(in.SignatureKey) > 0 {
		out.KeyStored, err = rt.config.Store.SaveDeviceKey(r.ctx, r.caller, in.DeviceID, in.SignatureKey, origin.Issued)
	}
	return out, err
}

// startSession stores a session, unless the account has revoked the request's token.
func (rt *Router) startSession(r *request, device string, origin *persistence.TokenOrigin) (token string, expires time.Time, err error) {
	return rt.config.Verifier.CreateAccessToken(r.ctx, r.caller, device, *origin)
}

type deleteSessionInput struct{}

type deleteSessionOutput struct{}

// deleteSession ends the session of the access token that the request was sent with, or all
// sessions of the account if it was sent with a service token. That also revokes earlier service tokens,
// and deletes the keys of its devices.
func (rt *Router) deleteSession(r *request, _ *deleteSessionInput) (deleteSessionOutput, error) {
	if !auth.IsAccessToken(r.token) {
		// Each step closes the way back into the next: a service token stores a key, and a key starts a session.
		if err := rt.config.Verifier.Revoke(r.ctx, r.caller, r.token); err != nil {
			return deleteSessionOutput{}, err
		}
		if err := rt.config.Store.DeleteDeviceKeys(r.ctx, conversation.Account(r.caller)); err != nil {
			return deleteSessionOutput{}, err
		}
	}
	return deleteSessionOutput{}, rt.config.Verifier.DeleteAccessTokens(r.ctx, r.caller, r.token)
}

// forgetSession drops what the verifier has cached about a session that has ended; see sessionOf.
func (rt *Router) forgetSession(did string, session []byte) {
	if len(session) == sha256.Size {
		rt.config.Verifier.Forget([sha256.Size]byte(session))
	} else {
		rt.config.Verifier.ForgetRevocation(did)
	}
}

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

// features returns the optional behaviors of this service that clients can rely on.
func (rt *Router) features() []string {
	features := []string{"protectedConversations", "deletions", "directConversations"}
	if rt.config.Files.Store != nil {
		features = append(features, "attachments", "historyTransfer")
	}
	if rt.config.Policy.AnyMemberRemoves {
		features = append(features, "anyMemberRemoves")
	}
	if rt.config.WebPush != nil {
		features = append(features, "webPush")
	}
	return append(features, "bookmarks", "notices", "mutes", "links", "sharedLinks", "addDevices")
}
