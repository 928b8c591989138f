package router

import (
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

// startSession checks the revocation before it stores the session, so that a revoked token cannot
// displace other sessions. It checks again afterwards, because a concurrent deleteSession may have
// missed the new one.
func (rt *Router) startSession(r *request, device string, origin *persistence.TokenOrigin) (token string, expires time.Time, err error) {
	verifier := rt.config.Verifier
	if err := verifier.CheckRevocation(r.ctx, r.caller, origin); err != nil {
		return "", time.Time{}, err
	}
	if token, expires, err = verifier.CreateAccessToken(r.ctx, r.caller, device, *origin); err != nil {
		return "", time.Time{}, err
	}
	return token, expires, verifier.CheckRevocation(r.ctx, r.caller, origin)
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
