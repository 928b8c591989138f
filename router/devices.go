package router

import (
	"crypto/sha256"
	"fmt"
	"slices"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/auth"
	"catbird/router/xrpc"
)

type deviceView struct {
	DeviceID    string     `json:"deviceId"`
	InstalledAt *xrpc.Time `json:"installedAt,omitempty"`
}

// devicesOf returns for each DID the devices that belong in its groups.
func (rt *Router) devicesOf(r *request, dids ...string) (map[string][]deviceView, error) {
	devices, err := rt.config.Store.PresentDevices(r.ctx, dids)
	if err != nil {
		return nil, err
	}
	out := make(map[string][]deviceView, len(dids))
	for _, did := range dids {
		out[did] = []deviceView{}
	}
	for _, d := range devices {
		out[d.DID] = append(out[d.DID], deviceView{d.ID, viewKnownTime(d.InstalledAt)})
	}
	return out, rt.inFlight.reserve(r, int64(len(dids)+len(devices))*memberSize)
}

// removedDevices returns the caller's removed devices. It must be called before the request changes anything.
func (rt *Router) removedDevices(r *request) ([]string, error) {
	ids, err := rt.config.Store.RemovedDevices(r.ctx, r.caller)
	if err != nil {
		r.mayHaveWritten = false
	}
	return ids, err
}

type getDevicesInput struct {
	DeviceID string `json:"deviceId"`
}

// ownDeviceView is a deviceView with the fields that only its own account may see.
type ownDeviceView struct {
	DeviceID     string     `json:"deviceId"`
	Name         string     `json:"name,omitempty"`
	RegisteredAt *xrpc.Time `json:"registeredAt,omitempty"`
	LastSeenAt   *xrpc.Time `json:"lastSeenAt,omitempty"`
}

type getDevicesOutput struct {
	Devices       []ownDeviceView `json:"devices"`
	Status        string          `json:"status,omitempty"`
	RemovedAt     *xrpc.Time      `json:"removedAt,omitempty"`
	ErasedAt      *xrpc.Time      `json:"erasedAt,omitempty"`
	RemovalsSince *xrpc.Time      `json:"removalsSince,omitempty"`
}

// getDevices returns the caller's devices, and the status of the device that the input names.
func (rt *Router) getDevices(r *request, in *getDevicesInput) (getDevicesOutput, error) {
	// A browser cannot see why a subscription was refused. It learns from this query that its session has ended.
	if in.DeviceID != "" && auth.IsAccessToken(r.token) {
		if err := rt.recheckToken(r); err != nil {
			return getDevicesOutput{}, err
		}
	}
	devices, err := rt.config.Store.DeviceDetails(r.ctx, r.caller)
	if err != nil {
		return getDevicesOutput{}, err
	}
	return rt.viewDevices(r, in.DeviceID, devices)
}

// viewDevices returns the caller's registered devices, and the status of the device id unless that is "".
func (rt *Router) viewDevices(r *request, id string, devices []persistence.DeviceDetails) (out getDevicesOutput, err error) {
	out = getDevicesOutput{Devices: make([]ownDeviceView, len(devices))}
	for i, d := range devices {
		out.Devices[i] = ownDeviceView{d.ID, d.Name, viewKnownTime(d.RegisteredAt), viewKnownTime(d.LastSeenAt)}
	}
	if id != "" {
		out.Status, out.RemovedAt, err = rt.deviceStatus(r, id, devices)
	}
	if err == nil && out.Status == "removed" {
		key, err := rt.config.Store.DeviceKey(r.ctx, r.caller, id)
		out.ErasedAt = viewErasure(key.ErasedAt)
		return out, err
	}
	if err != nil || out.Status != "unknown" {
		return out, err
	}
	since, err := rt.config.Store.RemovalsSince(r.ctx)
	out.RemovalsSince = viewKnownTime(since)
	return out, err
}

// deviceStatus reads the removals after the registered devices, so that a device that is removed in
// between is never reported as unknown.
func (rt *Router) deviceStatus(r *request, id string, registered []persistence.DeviceDetails) (status string, removedAt *xrpc.Time, err error) {
	if err := conversation.CheckDeviceID(id); err != nil {
		return "", nil, err
	}
	if slices.ContainsFunc(registered, func(d persistence.DeviceDetails) bool { return d.ID == id }) {
		return "registered", nil, nil
	}
	at, err := rt.config.Store.DeviceRemovedAt(r.ctx, r.caller, id)
	if at == nil {
		return "unknown", nil, err
	}
	return "removed", viewKnownTime(*at), err
}

type removeDeviceInput struct {
	DeviceID string `json:"deviceId" xrpc:"required"`
	EndLinks bool   `json:"endLinks"`
}

type removeDeviceOutput struct {
	EndedLinks []string `json:"endedLinks,omitempty"`
}

// removalRate limits removals per second, and therefore how often an account can add devices. Each
// such change causes work for the members of all the account's conversations.
const removalRate = 0.1

// removeDevice deletes one of the caller's devices, and revokes the account's earlier tokens. It
// succeeds if there is no such device.
func (rt *Router) removeDevice(r *request, in *removeDeviceInput) (removeDeviceOutput, error) {
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return removeDeviceOutput{}, err
	}
	if quota := rt.removalLimiter.Take(r.account); rt.accountLimiter != nil && !quota.OK {
		return removeDeviceOutput{}, rateLimitError(quota)
	}
	// The revocation comes first, so that the device cannot register again in between.
	if err := rt.config.Verifier.Revoke(r.ctx, r.caller, r.token); err != nil {
		return removeDeviceOutput{}, err
	}
	change, err := rt.config.Store.RemoveDevice(r.ctx, r.caller, in.DeviceID)
	for _, t := range change.DeletedTokens {
		rt.config.Verifier.Forget([sha256.Size]byte(t.Hash))
	}
	if err != nil || !in.EndLinks {
		return removeDeviceOutput{}, err
	}
	ended, err := rt.endLinksOf(r, in.DeviceID)
	if err != nil { // any other error code would imply that the device is still there
		err = fmt.Errorf("%w: %s", persistence.ErrOutcomeUnknown, err.Error())
	}
	return removeDeviceOutput{ended}, err
}
