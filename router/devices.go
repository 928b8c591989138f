package router

import (
	"cmp"
	"crypto/sha256"

	"catbird/conversation"
)

type deviceView struct {
	DeviceID string `json:"deviceId"`
}

// devicesOf returns a list of devices for each DID.
func (rt *Router) devicesOf(r *request, dids ...string) (map[string][]deviceView, error) {
	devices, err := rt.config.Store.ListDevices(r.ctx, dids)
	if err != nil {
		return nil, err
	}
	out := make(map[string][]deviceView, len(dids))
	for _, did := range dids {
		out[did] = []deviceView{}
	}
	for _, d := range devices {
		out[d.DID] = append(out[d.DID], deviceView{d.ID})
	}
	return out, rt.inFlight.reserve(r, int64(len(dids)+len(devices))*memberSize)
}

type getDevicesInput struct{}

type getDevicesOutput struct {
	Devices []deviceView `json:"devices"`
}

// getDevices returns the caller's devices.
func (rt *Router) getDevices(r *request, _ *getDevicesInput) (getDevicesOutput, error) {
	devices, err := rt.devicesOf(r, r.caller)
	return getDevicesOutput{devices[r.caller]}, err
}

type removeDeviceInput struct {
	DeviceID string `json:"deviceId" xrpc:"required"`
}

type removeDeviceOutput struct{}

// removalRate limits removals per second, and therefore how often an account can add devices. Each
// such change causes work for the members of all the account's conversations.
const removalRate = 0.1

// removeDevice deletes one of the caller's devices. It succeeds if there is no such device.
func (rt *Router) removeDevice(r *request, in *removeDeviceInput) (removeDeviceOutput, error) {
	if err := cmp.Or(conversation.CheckDeviceID(in.DeviceID), rt.recheckSession(r)); err != nil {
		return removeDeviceOutput{}, err
	}
	if quota := rt.removalLimiter.Take(conversation.Account(r.caller)); rt.accountLimiter != nil && !quota.OK {
		return removeDeviceOutput{}, rateLimitError(r, quota)
	}
	change, err := rt.config.Store.RemoveDevice(r.ctx, r.caller, in.DeviceID)
	for _, t := range change.DeletedTokens {
		rt.config.Verifier.Forget([sha256.Size]byte(t.Hash))
	}
	return removeDeviceOutput{}, err
}
