package storetest

import (
	"testing"

	"catbird/conversation"
)

var replaceTests = []test{
	{name: "FirstReplacementWins", run: firstReplacementWins},
}

func firstReplacementWins(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	old, first, second := f.convo(alice, bob), f.convo(alice, bob), f.convo(alice, bob)
	f.failsWith(f.tryExecuteDirect(old, bob, conversation.Replace{NewConvo: first}), conversation.NotAuthorized, "replace as a member")
	f.executeDirect(old, alice, conversation.Replace{NewConvo: first})
	for _, c := range []conversation.Command{
		conversation.Replace{NewConvo: second}, send(0, "late"), add(f.did("carol")), conversation.Commit{Commit: []byte("c")}, conversation.Leave{Target: bob},
	} {
		f.failsWith(f.tryExecuteDirect(old, alice, c), conversation.ConvoReplaced, string(c.Op()))
	}
	equal(f, f.viewOf(old, bob).ReplacedBy, first, "successor")
	equal(f, f.viewOf(second, bob).Replaces, "", "predecessor of the loser")
	f.executeDirect(old, bob, conversation.Leave{})
	equal(f, f.claim(f.session().ID, old).state.ReplacedBy, first, "successor in the loaded state")

	f.claim(f.session().ID, first).execute(alice, conversation.Replace{NewConvo: second})
	equal(f, f.viewOf(first, bob).Replaces+f.viewOf(first, bob).ReplacedBy, old+second, "both links")
	equal(f, f.viewOf(second, bob).Replaces, first, "predecessor")
}
