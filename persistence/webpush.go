package persistence

import (
	"context"

	"catbird/conversation"
)

// PushSubscriptions stores the Web Push subscriptions of devices, and the key that all nodes sign with.
type PushSubscriptions interface {
	// EnsurePushKey returns the public half of the server's key. If there is none, it stores fresh first.
	EnsurePushKey(ctx context.Context, fresh PushKey) (public []byte, err error)
	// PutPushSubscription replaces the subscription of a device. It is deleted with the device. The errors
	// are ErrPushKeyChanged and ErrUnknownDevice.
	PutPushSubscription(ctx context.Context, s PushSubscription) error
	// DeletePushSubscription deletes the subscription of a device, if it has one. Unless endpoint is "",
	// it keeps a subscription with another endpoint.
	DeletePushSubscription(ctx context.Context, did, device, endpoint string) error
	// PushTargets returns the subscriptions of dids that were made for the server's key, apart from those
	// of banned accounts.
	PushTargets(ctx context.Context, dids []string) ([]PushTarget, error)
	// HasPushSubscriptions reports whether any device has a subscription.
	HasPushSubscriptions(ctx context.Context) (bool, error)
}

// The errors of PutPushSubscription.
var (
	ErrPushKeyChanged = conversation.NewError(conversation.PushKeyChanged, "serverKey: is not the key that getPushKey returns; subscribe again")
	ErrUnknownDevice  = conversation.NewError(conversation.NotAuthorized, "deviceId: is not one of your registered devices")
)

// PushKey is a P-256 key: the uncompressed point and the scalar.
type PushKey struct{ Public, Private []byte }

// PushSubscription is where and how a device receives Web Push. Endpoint and Auth are secrets.
type PushSubscription struct {
	DID, Device, Endpoint string
	P256DH, Auth          []byte // the device's public key and authentication secret
	ServerKey             []byte // the public key that the subscription was made for
	URL                   string // what a click on a notification opens, or ""
}

// PushTarget is a subscription with the private half of its ServerKey.
type PushTarget struct {
	PushSubscription
	PrivateKey []byte
}
