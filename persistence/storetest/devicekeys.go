package storetest

import (
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var deviceKeyTests = []test{
	{name: "DeviceKeysEndWithTheirDevice", run: deviceKeysEndWithTheirDevice},
	{name: "DeviceKeysOfAnAccountAreDeleted", run: deviceKeysOfAnAccountAreDeleted},
	{name: "DeviceKeysNameTheLastErasure", ownStore: true, run: deviceKeysNameTheLastErasure},
	{name: "SessionsOfKeysRegisterNoDevice", run: sessionsOfKeysRegisterNoDevice},
}

func (f *fixture) saveDeviceKey(did, device, key string, issued int64, want bool) {
	f.t.Helper()
	saved, err := f.Store.SaveDeviceKey(f.ctx, did, device, []byte(key), issued)
	f.ok(err, "store a key")
	equal(f, saved, want, "the key "+key+" is stored")
}

func (f *fixture) expectDeviceKey(did, device, key string, removed bool) {
	f.t.Helper()
	got, err := f.Store.DeviceKey(f.ctx, did, device)
	f.ok(err, "find a key")
	equal(f, string(got.Key), key, "the key of "+device)
	equal(f, got.Removed, removed, device+" is removed")
}

func deviceKeysEndWithTheirDevice(_ *testing.T, f *fixture) {
	alice := f.accountWithDevices("alice", "", "phone", "laptop")
	f.saveDeviceKey(alice, "", "without an id", 1, false)
	f.saveDeviceKey(alice, "tablet", "unregistered", 1, false)
	f.expectDeviceKey(alice, "tablet", "", false)
	f.saveDeviceKey(alice, "phone", "first", 1, true)
	f.saveDeviceKey(alice, "phone", "second", 1, true)
	f.publishFor(alice, "phone", "more")
	f.expectDeviceKey(alice, "phone", "second", false)
	f.expectDeviceKey(alice, "laptop", "", false)

	f.removeDevice(alice, "phone")
	f.expectDeviceKey(alice, "phone", "", true)
	f.publishFor(alice, "phone", "again")
	f.expectDeviceKey(alice, "phone", "", false)
}

func deviceKeysNameTheLastErasure(_ *testing.T, f *fixture) {
	alice := f.accountWithDevices("alice", "phone")
	before, err := f.Store.DeviceKey(f.ctx, alice, "phone")
	f.ok(err, "find a key")
	equal(f, before.ErasedAt == nil, true, "there is no erasure yet")
	f.ok(f.Store.RequestErasure(f.ctx, alice), "erase")
	erasure, err := f.Store.FindErasure(f.ctx, alice)
	f.ok(err, "find the erasure")
	after, err := f.Store.DeviceKey(f.ctx, alice, "phone")
	f.ok(err, "find a key")
	equal(f, after.ErasedAt != nil && after.ErasedAt.Equal(erasure.RequestedAt), true, "it has the time of the request")
}

func deviceKeysOfAnAccountAreDeleted(_ *testing.T, f *fixture) {
	alice, bob := f.accountWithDevices("alice", "phone"), f.accountWithDevices("bob", "phone")
	f.saveDeviceKey(alice, "phone", "of alice", 100, true)
	f.saveDeviceKey(bob, "phone", "of bob", 100, true)
	f.ok(f.Store.RevokeTokens(f.ctx, alice, 100), "revoke")
	f.expectDeviceKey(alice, "phone", "of alice", false)

	f.ok(f.Store.DeleteDeviceKeys(f.ctx, alice), "delete the keys")
	f.saveDeviceKey(alice, "phone", "with a revoked token", 100, false)
	f.expectDeviceKey(alice, "phone", "", false)
	f.expectDeviceKey(bob, "phone", "of bob", false)
	f.saveDeviceKey(alice, "phone", "with a newer token", 101, true)
}

func sessionsOfKeysRegisterNoDevice(t *testing.T, f *fixture) {
	alice := f.accountWithDevices("alice", "phone")
	hash, origin := []byte(newID()), persistence.TokenOrigin{Issued: 1, Earliest: 1, Device: "phone"}
	_, err := f.Store.AddAccessToken(f.ctx, hash, alice, "phone", origin, time.Hour, tokensPerAccount)
	f.ok(err, "add an access token")
	if got, err := f.Store.AccessTokenOrigin(f.ctx, hash); err != nil || got == nil || *got != origin {
		t.Errorf("origin %+v, %v, want %+v", got, err, origin)
	}
	upload := func() error {
		_, err := f.Store.PublishKeyPackages(f.ctx, persistence.KeyPackageUpload{
			Request: &conversation.Request{ID: newID(), Caller: alice}, Device: "phone", Limit: conversation.MaxKeyPackages, Origin: &origin,
		})
		return err
	}
	f.ok(upload(), "publish for the registered device")
	f.removeDevice(alice, "phone")
	equal(f, conversation.CodeOf(upload()), conversation.ExpiredToken, "publish after the removal")
}
