package storetest

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var revocationTests = []test{
	{name: "DeleteOtherAccessTokens", run: deleteOtherAccessTokens},
	{name: "RevokedTokenStartsNoSession", run: revokedTokenStartsNoSession},
	{name: "NoSessionOutlastsARevocation", run: noSessionOutlastsARevocation},
	{name: "RemovedDevicesUntilTheyReturn", run: removedDevicesUntilTheyReturn},
}

func revokedTokensCannotPublish(t *testing.T, f *fixture) {
	bob := f.did("bob")
	upload := func(device string, origin persistence.TokenOrigin) (persistence.DeviceChange, error) {
		return f.Store.PublishKeyPackages(f.ctx, persistence.KeyPackageUpload{
			Request: &conversation.Request{ID: newID(), Caller: bob}, Device: device, Limit: 1, Origin: &origin,
		})
	}
	change, err := upload("laptop", persistence.TokenOrigin{Issued: 1, Earliest: 1})
	f.ok(err, "register before a revocation")
	equal(f, change.Registered, true, "registered")
	f.ok(f.Store.RevokeTokens(f.ctx, bob+"#phone", 100), "revoke")
	f.ok(f.Store.RevokeTokens(f.ctx, bob, 50), "revoke less")
	until, err := f.Store.RevokedUntil(f.ctx, bob)
	f.ok(err, "read the revocation")
	equal(f, until, int64(100), "revoked until")

	uncertain := persistence.TokenOrigin{Issued: 101, Earliest: 100, AheadMs: 7}
	for device, origin := range map[string]persistence.TokenOrigin{"laptop": {Issued: 100, Earliest: 100}, "phone": uncertain} {
		if _, err := upload(device, origin); conversation.CodeOf(err) != conversation.ExpiredToken {
			t.Errorf("%s with %+v: got %v, want ExpiredToken", device, origin, err)
		}
	}
	change, err = upload("laptop", uncertain)
	f.ok(err, "publish for a registered device")
	equal(f, change.Registered, false, "registered again")
	_, err = upload("phone", persistence.TokenOrigin{Issued: 101, Earliest: 101})
	f.ok(err, "register with a newer token")

	hash := []byte(newID())
	_, err = f.Store.AddAccessToken(f.ctx, hash, bob, "", uncertain, time.Hour, tokensPerAccount)
	f.ok(err, "add an access token")
	if got, err := f.Store.AccessTokenOrigin(f.ctx, hash); err != nil || got == nil || *got != uncertain {
		t.Errorf("origin %+v, %v, want %+v", got, err, uncertain)
	}
	if got, err := f.Store.AccessTokenOrigin(f.ctx, []byte("x")); err != nil || got != nil {
		t.Errorf("origin of an unknown token: %+v, %v", got, err)
	}
}

func revokedTokenStartsNoSession(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	f.ok(f.Store.RevokeTokens(f.ctx, alice, 100), "revoke")
	valid, revoked := []byte(newID()), []byte(newID())
	_, err := f.Store.AddAccessToken(f.ctx, valid, alice, "", persistence.TokenOrigin{Issued: 101}, time.Hour, 1)
	f.ok(err, "start a session with a newer token")
	_, err = f.Store.AddAccessToken(f.ctx, revoked, alice+"#phone", "", persistence.TokenOrigin{Issued: 100}, 2*time.Hour, 1)
	f.failsWith(err, conversation.ExpiredToken, "start a session with a revoked token")
	found, err := f.Store.FindAccessTokens(f.ctx, [][]byte{valid, revoked})
	f.ok(err, "find the sessions")
	equal(f, len(found) == 1 && slices.Equal(found[0].Hash, valid), true, "only the first session exists")
}

func noSessionOutlastsARevocation(t *testing.T, f *fixture) {
	alice := f.did("alice")
	for issued := int64(1); issued <= 20; issued++ {
		hashes := [][]byte{[]byte(newID()), []byte(newID()), []byte(newID())}
		var wg sync.WaitGroup
		for _, hash := range hashes {
			wg.Go(func() {
				_, err := f.Store.AddAccessToken(f.ctx, hash, alice, "", persistence.TokenOrigin{Issued: issued}, time.Hour, tokensPerAccount)
				if err != nil && conversation.CodeOf(err) != conversation.ExpiredToken {
					t.Errorf("start a session: %v", err)
				}
			})
		}
		revokeErr := f.Store.RevokeTokens(f.ctx, alice, issued)
		_, err := f.Store.DeleteOtherAccessTokens(f.ctx, alice, nil)
		wg.Wait()
		f.ok(errors.Join(revokeErr, err), "revoke")
		found, err := f.Store.FindAccessTokens(f.ctx, hashes)
		f.ok(err, "find the sessions")
		equal(f, len(found), 0, "sessions after the revocation")
	}
}

func deleteOtherAccessTokens(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	kept, other, ofBob := f.addAccessToken(alice, time.Hour), f.addAccessToken(alice+"#phone", time.Hour), f.addAccessToken(bob, time.Hour)
	expect := func(keep []byte, want persistence.AccessToken) {
		f.t.Helper()
		deleted, err := f.Store.DeleteOtherAccessTokens(f.ctx, alice, keep)
		f.ok(err, "delete other tokens")
		equal(f, fmt.Sprint(deleted), fmt.Sprint([]persistence.AccessToken{want}), "deleted tokens")
		f.expectAccessToken(want.Hash, "", "a deleted token")
	}
	expect(kept, persistence.AccessToken{Hash: other, DID: alice + "#phone"})
	expect(nil, persistence.AccessToken{Hash: kept, DID: alice})
	f.expectAccessToken(ofBob, bob, "the token of another account")
}

func removedDevicesUntilTheyReturn(_ *testing.T, f *fixture) {
	alice := f.accountWithDevices("alice", "", "phone", "laptop")
	expect := func(want ...string) {
		f.t.Helper()
		got, err := f.Store.RemovedDevices(f.ctx, alice)
		f.ok(err, "list removed devices")
		slices.Sort(got)
		equal(f, fmt.Sprintf("%q", got), fmt.Sprintf("%q", want), "removed devices")
	}
	f.removeDevice(alice+"#other", "tablet")
	expect()
	for _, device := range []string{"", "phone", "unknown"} {
		f.removeDevice(alice, device)
	}
	expect("", "phone", "unknown")
	f.publishFor(alice, "", "again")
	f.publishFor(alice, "phone", "again")
	expect("unknown")
}
