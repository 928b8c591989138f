package catbird

import (
	"context"
	"net/url"
)

// PushSubscription is a device's Web Push subscription. The keys are in base64url, as browsers give them.
type PushSubscription struct {
	Endpoint string `json:"endpoint"`
	P256DH   string `json:"p256dh"`
	Auth     string `json:"auth"`
	// ServerKey is the result of GetPushKey for which the subscription was made.
	ServerKey string `json:"serverKey"`
	// URL is what a click on a notification opens. The server replaces {convoId} in it.
	URL string `json:"url,omitempty"`
	// MaxSize asks for pushes that carry their message, and for pushes about deletions. It is the size of each push in
	// bytes, from 1,024 to 4,096.
	MaxSize int `json:"maxSize,omitempty"`
}

// GetPushKey returns the server's public key for Web Push, in base64url.
func (a *Caller) GetPushKey(ctx context.Context) (string, error) {
	var out struct {
		ServerKey string `json:"serverKey"`
	}
	err := a.query(ctx, "getPushKey", url.Values{}, &out)
	return out.ServerKey, err
}

// PutPushSubscription replaces the subscription of this device, which must be registered. After the error PushKeyChanged,
// subscribe at the push service again.
func (a *Caller) PutPushSubscription(ctx context.Context, s PushSubscription) error {
	_, err := a.RegisterPushSubscription(ctx, s)
	return err
}

// RegisterPushSubscription is like PutPushSubscription, but also reports whether the push service has ended this
// endpoint. If it has, subscribe at the push service again.
func (a *Caller) RegisterPushSubscription(ctx context.Context, s PushSubscription) (ended bool, err error) {
	var out struct {
		Ended bool `json:"ended"`
	}
	body := struct {
		Device
		PushSubscription
	}{a.c.device(), s}
	err = a.c.do(ctx, request{endpoint: "putPushSubscription", did: a.did, body: body, idempotent: true}, &out)
	return out.Ended, err
}

// TestPush sends a test push to this device. The outcome is "sent", "failed", "refused", or "gone" if the device has no
// working subscription.
func (a *Caller) TestPush(ctx context.Context) (outcome string, err error) {
	var out struct {
		Outcome string `json:"outcome"`
	}
	err = a.c.do(ctx, request{endpoint: "testPush", did: a.did, body: a.c.device()}, &out)
	return out.Outcome, err
}

// DeletePushSubscription ends the subscription of this device, if it has one.
func (a *Caller) DeletePushSubscription(ctx context.Context) error {
	return a.c.do(ctx, request{endpoint: "deletePushSubscription", did: a.did, body: a.c.device(), idempotent: true}, nil)
}

// MuteConvo stops the push notifications of a conversation for all devices of the account.
func (a *Caller) MuteConvo(ctx context.Context, convoID string) error {
	return a.c.do(ctx, request{endpoint: "muteConvo", did: a.did, body: map[string]any{"convoId": convoID}, idempotent: true}, nil)
}

// MuteConvoExceptMentions is like MuteConvo, but a message that has the account in Notify still causes a notification.
func (a *Caller) MuteConvoExceptMentions(ctx context.Context, convoID string) error {
	body := map[string]any{"convoId": convoID, "exceptMentions": true}
	return a.c.do(ctx, request{endpoint: "muteConvo", did: a.did, body: body, idempotent: true}, nil)
}

// UnmuteConvo resumes the push notifications of a conversation.
func (a *Caller) UnmuteConvo(ctx context.Context, convoID string) error {
	return a.c.do(ctx, request{endpoint: "unmuteConvo", did: a.did, body: map[string]any{"convoId": convoID}, idempotent: true}, nil)
}
