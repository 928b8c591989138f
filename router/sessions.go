package router

import (
	"crypto/sha256"
	"time"

	"catbird/conversation"
	"catbird/router/auth"
	"catbird/router/xrpc"
)

// A session is an access token of the client API. It has nothing to do with the sessions of
// nodes in package cluster/session.

type createSessionInput struct {
	DeviceID string `json:"deviceId"`
}

type createSessionOutput struct {
	AccessToken string    `json:"accessToken"`
	ExpiresAt   xrpc.Time `json:"expiresAt"`
	ServerTime  xrpc.Time `json:"serverTime"`
	Features    []string  `json:"features"`
}

// createSession exchanges a service token for an access token. An access token cannot create
// another one, so a stolen one is of no use after an hour.
func (rt *Router) createSession(r *request, in *createSessionInput) (createSessionOutput, error) {
	if auth.IsAccessToken(r.token) {
		return createSessionOutput{}, conversation.NewError(conversation.InvalidToken, "a session can only be created with a service token")
	}
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return createSessionOutput{}, err
	}
	token, expires, err := rt.startSession(r, in.DeviceID)
	return createSessionOutput{AccessToken: token, ExpiresAt: xrpc.Time{Time: expires}, ServerTime: viewTime(rt.now()), Features: rt.features()}, err
}

// startSession checks the revocation before it stores the session, so that a revoked token cannot
// displace other sessions. It checks again afterwards, because a concurrent deleteSession may have
// missed the new one.
func (rt *Router) startSession(r *request, device string) (token string, expires time.Time, err error) {
	verifier := rt.config.Verifier
	origin, err := verifier.Origin(r.ctx, r.token)
	if err != nil {
		return "", time.Time{}, err
	}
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
// sessions of the account if it was sent with a service token. That also revokes earlier service tokens.
func (rt *Router) deleteSession(r *request, _ *deleteSessionInput) (deleteSessionOutput, error) {
	if !auth.IsAccessToken(r.token) {
		return deleteSessionOutput{}, rt.config.Verifier.Revoke(r.ctx, r.caller, r.token)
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
