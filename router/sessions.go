package router

import (
	"crypto/sha256"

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
	token, expires, err := rt.config.Verifier.CreateAccessToken(r.ctx, r.caller, in.DeviceID)
	return createSessionOutput{AccessToken: token, ExpiresAt: xrpc.Time{Time: expires}, ServerTime: viewTime(rt.now())}, err
}

type deleteSessionInput struct{}

type deleteSessionOutput struct{}

// deleteSession ends the session of the access token that the request was sent with, or all
// sessions of the account if it was sent with a service token.
func (rt *Router) deleteSession(r *request, _ *deleteSessionInput) (deleteSessionOutput, error) {
	return deleteSessionOutput{}, rt.config.Verifier.DeleteAccessTokens(r.ctx, r.caller, r.token)
}

// recheckSession verifies the request's access token without the cache. Otherwise a device that
// was just removed could subscribe, register again, or remove other devices.
func (rt *Router) recheckSession(r *request) error {
	if auth.IsAccessToken(r.token) {
		rt.config.Verifier.Forget(sha256.Sum256([]byte(r.token)))
	}
	return rt.checkSession(r.ctx, r.token)
}
