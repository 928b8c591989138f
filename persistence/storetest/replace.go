package storetest

import (
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var replaceTests = []test{
	{name: "FirstReplacementWins", run: firstReplacementWins},
	{name: "SuccessorStaysProtected", run: successorStaysProtected},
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

// A store does not parse groups, so any bytes make a conversation protected for it.
func successorStaysProtected(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	old, successor := f.newClaimed(alice), f.newClaimed(alice)
	protect := func(h *claimedConvo) {
		wb, next := h.batch(env(), f.request(h.convo, alice, conversation.Commit{Commit: []byte("c")}))
		wb.Group = &conversation.StoredGroup{Epoch: wb.Epoch, Seq: wb.Seq, Info: []byte("info"), Admins: []string{alice}}
		equal(f, f.appendOne(wb), persistence.Appended, "outcome of the upgrade")
		h.state = next
	}
	protect(old)
	wb, _ := old.batch(env(), f.request(old.convo, alice, conversation.Replace{NewConvo: successor.convo}))
	equal(f, f.appendOne(wb), persistence.Refused, "outcome with a plain successor")
	equal(f, wb.Refusal, conversation.ErrSuccessorPlain, "refusal")
	equal(f, f.viewOf(old.convo, alice).ReplacedBy, "", "successor after the refusal")
	protect(successor)
	equal(f, f.appendOne(wb), persistence.Appended, "outcome with a protected successor")
}
