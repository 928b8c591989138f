package router

import (
	"net/http"
	"reflect"
	"slices"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
)

// A session that a device's key has started writes only for that device, so that the thief of one device cannot take
// over another, or the account. [Router.checkDeviceScope] enforces this for every endpoint, from the fields of its input.

var errNeedsServiceToken = conversation.NewError(conversation.NotAuthorized, "this needs a service token, or a session that was created with one")

// checkDeviceScope refuses a session of a device's key if the input names anything of another device. in points to
// a struct.
func (rt *Router) checkDeviceScope(r *request, in any) error {
	if r.device == "" || !auth.IsAccessToken(r.token) { // a signed token is valid only for createSession
		return nil
	}
	device := r.device
	switch in := in.(type) {
	case *exportAccountInput, *deleteAccountInput, *publishKeyPackageInput: // for the account, or its default device
		return errNeedsServiceToken
	case *putLinkInput:
		if signer, ok := conversation.LinkDevice(in.Record); ok {
			device = signer
		}
	}
	if r.endpoint.method != http.MethodPost {
		return nil
	}
	fields := reflect.ValueOf(in).Elem()
	if id := fields.FieldByName("DeviceID"); id.IsValid() {
		device = id.String()
	}
	if device != r.device {
		return errNeedsServiceToken
	}
	if id := fields.FieldByName("BackupID"); id.IsValid() && !id.IsZero() {
		return rt.checkBackupScope(r, id.String())
	}
	return nil
}

// checkBackupScope refuses the backup of another registered device. Any device can replace that of a removed one.
func (rt *Router) checkBackupScope(r *request, id string) error {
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
