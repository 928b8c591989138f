package storetest

import (
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var welcomeTests = []test{
	{name: "WelcomeIsFetchedAndConfirmed", run: welcomeIsFetchedAndConfirmed},
	{name: "WelcomeContainsPosition", run: welcomeContainsPosition},
	{name: "WelcomeForEachRecipient", run: welcomeForEachRecipient},
}

func (f *fixture) welcome(convo, did string) persistence.WelcomeView {
	f.t.Helper()
	w, err := f.Store.Welcome(f.ctx, convo, did, "")
	f.ok(err, "read a welcome")
	return w
}

func (f *fixture) confirm(convo, did string, success bool) {
	f.t.Helper()
	f.ok(f.Store.ConfirmWelcome(f.ctx, convo, did, "", success), "confirm a welcome")
}

func welcomeIsFetchedAndConfirmed(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	f.executeDirect(convo, alice, conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte("welcome")})
	f.sameBytes(f.welcome(convo, bob).Data, []byte("welcome"), "welcome")
	f.sameBytes(f.welcome(convo, bob).Data, []byte("welcome"), "welcome fetched again")
	f.confirm(convo, bob, false)
	f.confirm(convo, bob, false)
	f.sameBytes(f.welcome(convo, bob).Data, []byte("welcome"), "welcome after a failure")
	f.confirm(convo, bob, true)
	f.confirm(convo, bob, true)
	_, err := f.Store.Welcome(f.ctx, convo, bob, "")
	f.failsWith(err, conversation.WelcomeNotFound, "a consumed welcome")
	f.failsWith(f.Store.ConfirmWelcome(f.ctx, convo, alice, "", true), conversation.WelcomeNotFound, "confirming without a welcome")
}

func welcomeContainsPosition(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newWithMessages(3, alice)
	h.execute(alice, conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte("w")})
	h.execute(alice, send(1, "5"))
	h.execute(alice, conversation.Commit{Commit: []byte("next epoch")})
	w := f.welcome(h.convo, bob)
	equal(f, w.Epoch, 1, "epoch")
	equal(f, w.Seq, 4, "seq")
}

func welcomeForEachRecipient(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice)
	f.executeDirect(convo, alice, conversation.AddMembers{DIDs: []string{bob, carol}, Welcome: []byte("for both")})
	f.confirm(convo, bob, true)
	_, err := f.Store.Welcome(f.ctx, convo, bob, "")
	f.failsWith(err, conversation.WelcomeNotFound, "bob's consumed welcome")
	f.sameBytes(f.welcome(convo, carol).Data, []byte("for both"), "carol's welcome")
}
