package router

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"

	"catbird/conversation"
	"catbird/persistence"
)

// WebPush manages the subscriptions of devices; see webpush.Sender.
type WebPush interface {
	Key(ctx context.Context) ([]byte, error)
	Subscribe(ctx context.Context, s persistence.PushSubscription) (ended bool, err error)
	Test(ctx context.Context, did, device string) (outcome string, err error)
}

var errPushUnavailable = conversation.NewError(conversation.PushUnavailable, "the operator has turned Web Push off")

type getPushKeyInput struct{}

type getPushKeyOutput struct {
	ServerKey string `json:"serverKey"`
}

// getPushKey returns the key for which devices subscribe at their push service.
func (rt *Router) getPushKey(r *request, _ *getPushKeyInput) (getPushKeyOutput, error) {
	if rt.config.WebPush == nil {
		return getPushKeyOutput{}, errPushUnavailable
	}
	key, err := rt.config.WebPush.Key(r.ctx)
	if errors.Is(err, persistence.ErrOutcomeUnknown) { // for the caller, this is a read
		err = persistence.ErrUnavailable
	}
	return getPushKeyOutput{base64.RawURLEncoding.EncodeToString(key)}, err
}

type putPushSubscriptionInput struct {
	DeviceID  string `json:"deviceId" xrpc:"required"`
	Endpoint  string `json:"endpoint" xrpc:"required"`
	P256DH    string `json:"p256dh" xrpc:"required"`
	Auth      string `json:"auth" xrpc:"required"`
	ServerKey string `json:"serverKey" xrpc:"required"`
	URL       string `json:"url"`
	MaxSize   *int64 `json:"maxSize"`
}

type putPushSubscriptionOutput struct {
	Ended bool `json:"ended,omitempty"`
}

// putPushSubscription replaces the subscription of one of the caller's devices.
func (rt *Router) putPushSubscription(r *request, in *putPushSubscriptionInput) (out putPushSubscriptionOutput, err error) {
	if rt.config.WebPush == nil {
		return out, errPushUnavailable
	}
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return out, err
	}
	s := persistence.PushSubscription{DID: r.caller, Device: in.DeviceID, Endpoint: in.Endpoint, URL: in.URL}
	if size := in.MaxSize; size != nil {
		if *size < conversation.MinPushSize || *size > conversation.MaxPushSize {
			return out, conversation.NewError(conversation.InvalidRequest, "maxSize: must be between %d and %d", conversation.MinPushSize, conversation.MaxPushSize)
		}
		s.MaxSize = int(*size)
	}
	if s.P256DH, err = decodePushKey("p256dh", in.P256DH); err != nil {
		return out, err
	}
	if s.Auth, err = decodePushKey("auth", in.Auth); err != nil {
		return out, err
	}
	if s.ServerKey, err = decodePushKey("serverKey", in.ServerKey); err != nil {
		return out, err
	}
	out.Ended, err = rt.config.WebPush.Subscribe(r.ctx, s)
	return out, err
}

// decodePushKey accepts padding, which some browsers add.
func decodePushKey(field, text string) ([]byte, error) {
	key, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(text, "="))
	if err != nil {
		return nil, conversation.NewError(conversation.InvalidRequest, "%s: must be base64url", field)
	}
	return key, nil
}

type deletePushSubscriptionInput struct {
	DeviceID string `json:"deviceId" xrpc:"required"`
}

type deletePushSubscriptionOutput struct{}

// deletePushSubscription succeeds if the device has no subscription, and also while Web Push is off.
func (rt *Router) deletePushSubscription(r *request, in *deletePushSubscriptionInput) (out deletePushSubscriptionOutput, err error) {
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return out, err
	}
	return out, rt.config.Store.DeletePushSubscription(r.ctx, r.caller, in.DeviceID)
}

type testPushInput struct {
	DeviceID string `json:"deviceId" xrpc:"required"`
}

type testPushOutput struct {
	Outcome string `json:"outcome"`
}

// Push services limit the server as a whole, so one account may send few test pushes: per second, and at once.
const (
	testPushRate  = 0.1
	testPushBurst = 5
)

// testPush sends a push to one of the caller's devices, and waits for the push service.
func (rt *Router) testPush(r *request, in *testPushInput) (out testPushOutput, err error) {
	if rt.config.WebPush == nil {
		return out, errPushUnavailable
	}
	if err := conversation.CheckDeviceID(in.DeviceID); err != nil {
		return out, err
	}
	if quota := rt.testPushLimiter.Take(conversation.Account(r.caller)); !quota.OK {
		return out, rateLimitError(quota)
	}
	out.Outcome, err = rt.config.WebPush.Test(r.ctx, r.caller, in.DeviceID)
	return out, err
}

type muteConvoInput struct {
	ConvoID        string `json:"convoId" xrpc:"required"`
	ExceptMentions bool   `json:"exceptMentions"`
}

type muteInput struct {
	ConvoID string `json:"convoId" xrpc:"required"`
}

type muteOutput struct{}

// muteConvo stops the push notifications of a conversation for all of the caller's devices.
func (rt *Router) muteConvo(r *request, in *muteConvoInput) (muteOutput, error) {
	mode := persistence.Muted
	if in.ExceptMentions {
		mode = persistence.MutedExceptMentions
	}
	return muteOutput{}, rt.setMuted(r, in.ConvoID, mode)
}

// unmuteConvo resumes them.
func (rt *Router) unmuteConvo(r *request, in *muteInput) (muteOutput, error) {
	return muteOutput{}, rt.setMuted(r, in.ConvoID, persistence.Unmuted)
}

func (rt *Router) setMuted(r *request, id string, mode persistence.MuteMode) error {
	convo, err := r.setConvo(id)
	if err != nil {
		return err
	}
	return rt.config.Store.Mute(r.ctx, convo, r.caller, mode)
}
