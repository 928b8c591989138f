package storetest

import (
	"testing"
	"time"

	"catbird/persistence"
)

var signingKeyTests = []test{{name: "SigningKeys", ownStore: true, run: signingKeys}}

func (f *fixture) saveSigningKey(account, key string, age time.Duration) {
	f.t.Helper()
	f.ok(f.Store.SaveSigningKey(f.ctx, account, persistence.SigningKey{Key: key, Age: age}), "store a key")
}

func signingKeys(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	expect := func(account, key string, age time.Duration) {
		f.t.Helper()
		k, err := f.Store.SigningKey(f.ctx, account)
		f.ok(err, "read a key")
		k.Age = k.Age.Round(time.Hour)
		equal(f, k, persistence.SigningKey{Key: key, Age: age}, "key of "+account)
	}
	expect(alice, "", 0)
	f.saveSigningKey(alice, "first", 3*time.Hour)
	f.saveSigningKey(alice, "second", time.Hour)
	f.saveSigningKey(alice, "outdated", 2*time.Hour)
	f.saveSigningKey(bob, "old", persistence.SigningKeyLife)
	expect(bob, "old", persistence.SigningKeyLife)
	f.cleanUpAll()
	expect(alice, "second", time.Hour)
	expect(bob, "", 0)
}
