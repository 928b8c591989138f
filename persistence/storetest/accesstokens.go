package storetest

import (
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"catbird/persistence"
)

var accessTokensTests = []test{
	{name: "AccessTokenIsFoundUntilItExpires", run: accessTokenIsFoundUntilItExpires},
	{name: "AccessTokensOfAccountAreLimited", run: accessTokensOfAccountAreLimited},
	{name: "RevokedTokensCannotPublish", run: revokedTokensCannotPublish},
	{name: "AccessTokensOfAKeyDisplaceNoOthers", run: accessTokensOfAKeyDisplaceNoOthers},
	{name: "DeleteAccessTokens", run: deleteAccessTokens},
	{name: "DeleteExpiredAccessTokens", ownStore: true, run: deleteExpiredAccessTokens},
}

const tokensPerAccount = 3

// addAccessToken stores a token and returns its hash.
func (f *fixture) addAccessToken(did string, lifetime time.Duration) []byte {
	f.t.Helper()
	hash := sha256.Sum256([]byte(newID()))
	expires, err := f.Store.AddAccessToken(f.ctx, hash[:], did, "", persistence.TokenOrigin{}, lifetime, tokensPerAccount)
	f.ok(err, "add an access token")
	if d := time.Until(expires) - lifetime; d.Abs() > time.Minute {
		f.t.Fatalf("an access token for %v expires at %v", lifetime, expires)
	}
	return hash[:]
}

// expectAccessToken fails the test unless a token belongs to did; "" means that there is no such
// token.
func (f *fixture) expectAccessToken(hash []byte, did, what string) {
	f.t.Helper()
	tokens, err := f.Store.FindAccessTokens(f.ctx, [][]byte{[]byte("unknown"), hash})
	f.ok(err, "find "+what)
	var got string
	var valid time.Duration
	for _, t := range tokens {
		equal(f, string(t.Hash), string(hash), "the hash of "+what)
		got, valid = t.DID, t.Valid
	}
	equal(f, got, did, what)
	if did != "" && (valid <= time.Minute || valid > time.Hour) {
		f.t.Fatalf("%s is valid for %v, want nearly an hour", what, valid)
	}
}

func accessTokenIsFoundUntilItExpires(t *testing.T, f *fixture) {
	phone := f.did("alice") + "#phone"
	f.expectAccessToken(f.addAccessToken(phone, time.Hour), phone, "a valid token")
	f.expectAccessToken(f.addAccessToken(phone, -time.Second), "", "an expired token")
	f.expectAccessToken([]byte("x"), "", "an unknown token")
}

func accessTokensOfAccountAreLimited(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	dids := []string{alice, alice + "#phone", alice, alice + "#laptop", alice}
	others := f.addAccessToken(bob, time.Hour)
	var hashes [][]byte
	for _, did := range dids {
		hashes = append(hashes, f.addAccessToken(did, time.Hour))
	}
	for i, did := range dids {
		if i < len(dids)-tokensPerAccount {
			did = ""
		}
		f.expectAccessToken(hashes[i], did, "a token of alice")
	}
	f.expectAccessToken(others, bob, "a token of bob")
}

func accessTokensOfAKeyDisplaceNoOthers(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	hashes := [][]byte{f.addAccessToken(alice, time.Hour)}
	for _, device := range []string{"laptop", "phone", "phone", "phone", "phone"} {
		hash := sha256.Sum256([]byte(newID()))
		_, err := f.Store.AddAccessToken(f.ctx, hash[:], alice, device, persistence.TokenOrigin{Device: device}, time.Hour, tokensPerAccount)
		f.ok(err, "add an access token")
		hashes = append(hashes, hash[:])
	}
	tokens, err := f.Store.FindAccessTokens(f.ctx, hashes)
	f.ok(err, "find the tokens")
	left := map[string]int{}
	for _, t := range tokens {
		left[t.Device]++
	}
	equal(f, [3]int{left[""], left["laptop"], left["phone"]}, [3]int{1, 1, tokensPerAccount}, "tokens without a key, of the laptop and of the phone")
}

func deleteAccessTokens(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	first, second, third := f.addAccessToken(alice, time.Hour), f.addAccessToken(alice, time.Hour), f.addAccessToken(alice+"#phone", time.Hour)
	others := f.addAccessToken(bob, time.Hour)
	deleted, err := f.Store.DeleteAccessTokens(f.ctx, alice, first)
	f.ok(err, "delete a token")
	equal(f, fmt.Sprint(deleted), fmt.Sprint([]persistence.AccessToken{{Hash: first, DID: alice}}), "deleted tokens")
	_, err = f.Store.DeleteAccessTokens(f.ctx, alice, others)
	f.ok(err, "delete a token of another account")
	f.expectAccessToken(first, "", "a deleted token")
	f.expectAccessToken(second, alice, "another token")
	_, err = f.Store.DeleteAccessTokens(f.ctx, alice, nil)
	f.ok(err, "delete all tokens")
	f.expectAccessToken(second, "", "a deleted token")
	f.expectAccessToken(third, "", "a deleted token of a device")
	f.expectAccessToken(others, bob, "a token of another account")
}

func deleteExpiredAccessTokens(t *testing.T, f *fixture) {
	alice := f.did("alice")
	valid := f.addAccessToken(alice, time.Hour)
	f.addAccessToken(alice, -time.Second)
	equal(f, f.deleteExpired(persistence.Retention{}, 100).AccessTokens, 1, "access tokens deleted")
	f.expectAccessToken(valid, alice, "a valid token")
}
