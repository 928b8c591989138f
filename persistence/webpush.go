package persistence

import (
	"context"
	"crypto/sha256"

	"catbird/conversation"
)

// PushSubscriptions stores the Web Push subscriptions of devices, and the key that all nodes sign with.
type PushSubscriptions interface {
	// EnsurePushKey returns the public half of the server's key. If there is none, it stores fresh first.
	EnsurePushKey(ctx context.Context, fresh PushKey) (public []byte, err error)
	// PutPushSubscription replaces the subscription of a device. It is deleted with the device. The errors
	// are ErrPushKeyChanged and ErrUnknownDevice. ended reports that its endpoint is the last one that
	// EndPushSubscription has deleted for the device. It is stored anyway, in case the push service was wrong.
	PutPushSubscription(ctx context.Context, s PushSubscription) (ended bool, err error)
	// DeletePushSubscription deletes the subscription of a device, if it has one.
	DeletePushSubscription(ctx context.Context, did, device string) error
	// EndPushSubscription deletes the subscription of a device if it has this endpoint, and remembers that.
	EndPushSubscription(ctx context.Context, did, device, endpoint string) error
	// CountPushes adds to [PushTarget.Unanswered]. It may skip a subscription that is being written.
	CountPushes(ctx context.Context, counts []PushCount) error
	// PushTargets returns the subscriptions of dids that were made for the server's key, apart from those
	// of banned accounts.
	PushTargets(ctx context.Context, dids []string) ([]PushTarget, error)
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
	// MaxSize is the size of a push in bytes, if the device has asked for entries and for pushes about deletions.
	MaxSize int
}

// PushTarget is a subscription with the private half of its ServerKey.
type PushTarget struct {
	PushSubscription
	PrivateKey []byte
	// Unanswered is the sum of CountPushes since the device was last seen, as when it starts a session.
	Unanswered int
}

// PushCount is a number of pushes to one device.
type PushCount struct {
	DID, Device string
	Pushes      int
}

// EndpointHash is what a store keeps of an endpoint that has ended.
func EndpointHash(endpoint string) []byte {
	hash := sha256.Sum256([]byte(endpoint))
	return hash[:]
}
