package storetest

import (
	"fmt"
	"slices"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var webPushTests = []test{
	{name: "NodesAgreeOnOnePushKey", ownStore: true, run: nodesAgreeOnOnePushKey},
	{name: "PushSubscriptions", ownStore: true, run: pushSubscriptions},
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
		found, err := f.Store.HasPushSubscriptions(f.ctx)
		f.ok(err, "look for subscriptions")
		equal(f, found, want, "there are subscriptions")
	}
	alice := f.accountWithDevices("alice", "phone")
	first, second := f.subscription(alice, "phone", "first"), f.subscription(alice, "phone", "second")
	outdated := first
	outdated.ServerKey = []byte("earlier")
	f.failsWith(f.Store.PutPushSubscription(f.ctx, outdated), conversation.PushKeyChanged, "subscribe for another key")
	f.failsWith(f.Store.PutPushSubscription(f.ctx, f.subscription(alice, "tablet", "x")), conversation.NotAuthorized, "subscribe an unknown device")
	expectAny(false)

	for _, s := range []persistence.PushSubscription{first, first, second} {
		f.ok(f.Store.PutPushSubscription(f.ctx, s), "subscribe")
		f.expectTargets(alice, s)
	}
	expectAny(true)
	f.ok(f.Store.DeletePushSubscription(f.ctx, alice, "phone", first.Endpoint), "delete the replaced subscription")
	f.ok(f.Store.DeletePushSubscription(f.ctx, f.did("bob"), "phone", ""), "delete as another account")
	f.publishFor(alice, "phone", "more")
	f.expectTargets(alice, second)
	for _, endpoint := range []string{second.Endpoint, ""} {
		f.ok(f.Store.DeletePushSubscription(f.ctx, alice, "phone", endpoint), "delete")
		f.expectTargets(alice)
		f.ok(f.Store.PutPushSubscription(f.ctx, second), "subscribe")
	}
	f.ok(f.Store.Ban(f.ctx, alice, "spam"), "ban")
	f.expectTargets(alice)
	f.removeDevice(alice, "phone")
	expectAny(false)
}
