package router

import (
	"context"
	"errors"
	"slices"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
	"catbird/router/moderation"
)

// This file decides whether an authenticated caller may use an endpoint.

// checkGate refuses accounts that are banned, not allowed, or being erased.
func (rt *Router) checkGate(r *request) error {
	if r.endpoint.has(whileErasing) {
		return nil
	}
	err := rt.config.Gate.Admit(r.ctx, r.caller)
	if r.endpoint.has(whileRefused) && !errors.Is(err, moderation.ErrErasing) {
		return nil
	}
	return err
}

// checkNotErasing refuses the service tokens of an account that is being erased. Access tokens need no check, because
// such an account has none.
func (rt *Router) checkNotErasing(r *request) error {
	if auth.IsAccessToken(r.token) {
		return nil
	}
	erasure, err := rt.config.Store.FindErasure(r.ctx, conversation.Account(r.caller))
	if err == nil && erasure != nil {
		return moderation.ErrErasing
	}
	return err
}

// statusMaxAge is how long requests and sockets with service tokens rely on one lookup.
const statusMaxAge = 30 * time.Second

// checkStatus refuses the service token of an inactive account. An access token causes no lookup:
// the account was active when the token was created, at most an hour ago.
func (rt *Router) checkStatus(r *request) error {
	switch {
	case rt.config.AccountStatus == nil, auth.IsAccessToken(r.token), r.endpoint.has(whileRefused):
		return nil
	case r.endpoint.has(freshStatus):
		return rt.config.AccountStatus.Check(r.ctx, r.caller, 0)
	default:
		return rt.config.AccountStatus.Check(r.ctx, r.caller, statusMaxAge)
	}
}

// watchStatus extends the periodic check of a socket that was opened with a service token. It
// returns ExpiredToken, which closes the socket, once the account is inactive.
func (rt *Router) watchStatus(r *request, check func(context.Context) error) func(context.Context) error {
	status, caller := rt.config.AccountStatus, r.caller
	if status == nil || auth.IsAccessToken(r.token) {
		return check
	}
	return func(ctx context.Context) error {
		if status.Check(ctx, caller, statusMaxAge) != nil {
			return conversation.NewError(conversation.ExpiredToken, "the account is inactive")
		}
		return check(ctx)
	}
}

var errNeedsServiceToken = conversation.NewError(conversation.NotAuthorized, "this needs a service token, or a session that was created with one")

// isKeySession reports whether a device's key has started the request's session. A token that the key has signed itself
// is valid only for createSession.
func (r *request) isKeySession() bool { return r.device != "" && auth.IsAccessToken(r.token) }

// scope checks the input of a procedure in a session that a device's key has started. Such a session writes only for
// that device, so that the thief of one device cannot take over another, or the account.
type scope[In any] = func(*Router, *request, *In) error

// anyDevice is the scope of an input that names nothing of a device.
func anyDevice[In any](*Router, *request, *In) error { return nil }

// ownDevice returns the scope of an input that names a device.
func ownDevice[In any](device func(*In) string) scope[In] {
	return func(_ *Router, r *request, in *In) error { return r.checkDevice(device(in)) }
}

// ownBackup returns the scope of an input that may name a backup.
func ownBackup[In any](id func(*In) string) scope[In] {
	return func(rt *Router, r *request, in *In) error { return rt.checkBackupScope(r, id(in)) }
}

func (rt *Router) checkDeviceAndBackup(r *request, in *putBackupInput) error {
	if err := r.checkDevice(in.DeviceID); err != nil {
		return err
	}
	return rt.checkBackupScope(r, in.BackupID)
}

func (*Router) checkLinkSigner(r *request, in *putLinkInput) error {
	if signer, ok := conversation.LinkDevice(in.Record); ok {
		return r.checkDevice(signer)
	}
	return nil
}

func (r *request) checkDevice(id string) error {
	if id != r.device {
		return errNeedsServiceToken
	}
	return nil
}

// checkBackupScope refuses the backup of another registered device. Any device can replace that of a removed one.
func (rt *Router) checkBackupScope(r *request, id string) error {
	if id == "" {
		return nil
	}
	backups, err := rt.config.Store.ListBackups(r.ctx, conversation.Account(r.caller), "")
	i := slices.IndexFunc(backups, func(b persistence.Backup) bool { return b.ID == id && b.Device != r.device })
	if i < 0 {
		return err
	}
	devices, err := rt.config.Store.DeviceDetails(r.ctx, r.caller)
	if slices.ContainsFunc(devices, func(d persistence.DeviceDetails) bool { return d.ID == backups[i].Device }) {
		return errNeedsServiceToken
	}
	return err
}

// allVisitors is the one account for which the requests of unlisted accounts count as in flight, so that strangers
// cannot crowd out the users of a private service.
const allVisitors = "visitors"

// mayHaveLink reports whether a request that the gate has refused must be read, because a link could let it in.
func (rt *Router) mayHaveLink(r *request, refusal error) bool {
	return r.endpoint.has(admitsVisitors) && !auth.IsAccessToken(r.token) && rt.config.Gate.IsUnlisted(refusal)
}

// admitVisitor stores the request of an unlisted account, and allows the account, if the link's creator may invite.
func (rt *Router) admitVisitor(r *request, link *joinRequest) error {
	if link == nil || link.validate() != nil {
		return r.unlisted
	}
	account := conversation.Account(r.caller)
	if err := rt.config.Gate.CheckVisitor(r.ctx, account, link.Creator); err != nil {
		return err
	}
	if err := rt.checkStatus(r); err != nil {
		return err
	}
	if _, err := rt.requestToJoin(r, link); err != nil {
		return err
	}
	if err := rt.config.Gate.AdmitVisitor(r.ctx, account, link.Creator); err != nil {
		return err
	}
	rt.log.InfoContext(r.ctx, "account allowed by a link", "did", account, "invited_by", link.Creator)
	return nil
}
