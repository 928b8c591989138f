package storetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var webPushTests = []test{
	{name: "NodesAgreeOnOnePushKey", ownStore: true, run: nodesAgreeOnOnePushKey},
	{name: "PushSubscriptions", ownStore: true, run: pushSubscriptions},
	{name: "ASessionAnswersPushes", ownStore: true, run: aSessionAnswersPushes},
}

func nodesAgreeOnOnePushKey(_ *testing.T, f *fixture) {
	keys := make([]string, 8)
	f.concurrently(len(keys), func(i int) error {
		key, err := f.Store.EnsurePushKey(f.ctx, persistence.PushKey{Public: fmt.Append(nil, i), Private: []byte("private")})
		keys[i] = string(key)
		return err
	})
	equal(f, len(slices.Compact(keys)), 1, "different keys")
}

func (f *fixture) subscription(did, device, endpoint string) persistence.PushSubscription {
	f.t.Helper()
	key, err := f.Store.EnsurePushKey(f.ctx, persistence.PushKey{Public: []byte("public"), Private: []byte("private")})
	f.ok(err, "read the push key")
	return persistence.PushSubscription{DID: did, Device: device, Endpoint: endpoint, P256DH: []byte("p256dh"), Auth: []byte("auth"), ServerKey: key, URL: "url"}
}

func (f *fixture) subscribe(s persistence.PushSubscription) error {
	_, err := f.Store.PutPushSubscription(f.ctx, s)
	return err
}

func (f *fixture) expectTargets(did string, want ...persistence.PushSubscription) {
	f.t.Helper()
	found, err := f.Store.PushTargets(f.ctx, []string{did, f.did("nobody")})
	f.ok(err, "read push targets")
	var got []persistence.PushSubscription
	for _, t := range found {
		f.sameBytes(t.PrivateKey, []byte("private"), "private key")
		got = append(got, t.PushSubscription)
	}
	equal(f, fmt.Sprint(got), fmt.Sprint(want), "subscriptions")
}

func pushSubscriptions(_ *testing.T, f *fixture) {
	expectAny := func(want bool) {
		f.t.Helper()
		v, err := f.Store.Versions(f.ctx)
		f.ok(err, "look for subscriptions")
		equal(f, v.PushSubscribed, want, "there are subscriptions")
	}
	alice := f.accountWithDevices("alice", "phone")
	first, second := f.subscription(alice, "phone", "first"), f.subscription(alice, "phone", "second")
	outdated := first
	outdated.ServerKey = []byte("earlier")
	f.failsWith(f.subscribe(outdated), conversation.PushKeyChanged, "subscribe for another key")
	f.failsWith(f.subscribe(f.subscription(alice, "tablet", "x")), conversation.NotAuthorized, "subscribe an unknown device")
	expectAny(false)

	sized, moved := first, second
	sized.MaxSize, moved.MaxSize = 4096, 4096
	for _, s := range []persistence.PushSubscription{first, first, sized, first, sized, moved, sized, second} {
		f.ok(f.subscribe(s), "subscribe")
		f.expectTargets(alice, s)
	}
	expectAny(true)
	f.ok(f.Store.EndPushSubscription(f.ctx, alice, "phone", first.Endpoint), "end the replaced subscription")
	f.ok(f.Store.DeletePushSubscription(f.ctx, f.did("bob"), "phone"), "delete as another account")
	f.publishFor(alice, "phone", "more")
	f.expectTargets(alice, second)
	expectEnded := func(s persistence.PushSubscription, want bool) {
		f.t.Helper()
		ended, err := f.Store.PutPushSubscription(f.ctx, s)
		f.ok(err, "subscribe")
		equal(f, ended, want, "the endpoint has ended")
		f.expectTargets(alice, s)
	}
	f.ok(f.Store.DeletePushSubscription(f.ctx, alice, "phone"), "delete")
	f.expectTargets(alice)
	expectEnded(first, false)
	expectEnded(second, false)
	f.ok(f.Store.EndPushSubscription(f.ctx, alice, "phone", second.Endpoint), "end")
	f.expectTargets(alice)
	expectEnded(second, true)
	expectEnded(second, true)
	expectEnded(first, false)
	f.ok(f.Store.Ban(f.ctx, alice, "spam"), "ban")
	f.expectTargets(alice)
	f.removeDevice(alice, "phone")
	expectAny(false)
}

func aSessionAnswersPushes(_ *testing.T, f *fixture) {
	alice := f.accountWithDevices("alice", "phone", "tablet")
	count := func(phone, tablet int, want string) {
		f.t.Helper()
		f.ok(f.Store.CountPushes(f.ctx, []persistence.PushCount{
			{DID: alice, Device: "phone", Pushes: phone}, {DID: alice, Device: "tablet", Pushes: tablet}, {DID: alice, Device: "unknown", Pushes: 1},
		}), "count")
		equal(f, f.unanswered(alice), want, "unanswered pushes")
	}
	for _, device := range []string{"phone", "tablet"} {
		f.ok(f.subscribe(f.subscription(alice, device, device)), "subscribe")
	}
	count(1, 2, "map[phone:1 tablet:2]")
	count(3, 1, "map[phone:4 tablet:3]")
	_, err := f.Store.AddAccessToken(f.ctx, make([]byte, 32), alice, "phone", persistence.TokenOrigin{}, time.Hour, 10)
	f.ok(err, "start a session")
	equal(f, f.unanswered(alice), "map[phone:0 tablet:3]", "unanswered pushes")
	count(1, 1, "map[phone:1 tablet:4]")
	f.ok(f.subscribe(f.subscription(alice, "tablet", "new")), "subscribe")
	equal(f, f.unanswered(alice), "map[phone:1 tablet:0]", "unanswered pushes")
}

func (f *fixture) unanswered(did string) string {
	f.t.Helper()
	targets, err := f.Store.PushTargets(f.ctx, []string{did})
	f.ok(err, "read push targets")
	byDevice := map[string]int{}
	for _, t := range targets {
		byDevice[t.Device] = t.Unanswered
	}
	return fmt.Sprint(byDevice)
}
