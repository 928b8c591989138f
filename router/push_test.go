package router

import (
	"testing"

	"catbird/conversation"
)

func TestTheSizeOfPushesHasLimits(t *testing.T) {
	t.Parallel()
	e := newEnv(t, func(c *Config) { c.WebPush = otherPushKey{} })
	for size, want := range map[int]conversation.Code{
		0: conversation.InvalidRequest, conversation.MinPushSize - 1: conversation.InvalidRequest, conversation.MaxPushSize + 1: conversation.InvalidRequest,
		conversation.MinPushSize: conversation.PushKeyChanged, conversation.MaxPushSize: conversation.PushKeyChanged,
	} {
		in := obj{"deviceId": "phone", "endpoint": "x", "p256dh": "AA", "auth": "AA", "serverKey": "AA", "maxSize": size}
		e.post(alice, "putPushSubscription", in).want(t, want)
	}
}
