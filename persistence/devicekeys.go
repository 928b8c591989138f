package persistence

import (
	"context"
	"time"
)

// DeviceKeys stores the public keys with which devices start sessions. A key is deleted with its device.
type DeviceKeys interface {
	// SaveDeviceKey stores or replaces the key of a device, and reports whether it did. issued is the Unix time at
	// which the request's token was issued. SaveDeviceKey stores nothing if the device is not registered or has the id
	// "", or if the account has revoked the tokens of that time.
	SaveDeviceKey(ctx context.Context, did, device string, key []byte, issued int64) (saved bool, err error)
	// DeviceKey returns what is stored about the key of a device.
	DeviceKey(ctx context.Context, did, device string) (DeviceKey, error)
	// DeleteDeviceKeys deletes the keys of all devices of an account.
	DeleteDeviceKeys(ctx context.Context, account string) error
}

// DeviceKey is the key of a device.
type DeviceKey struct {
	Key     []byte // empty if the device has none
	Removed bool   // the device was removed, and has not registered again
	// ErasedAt is when the last erasure of the account was requested, or nil.
	ErasedAt *time.Time
}
