package storetest

import (
	"cmp"
	"slices"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var consentTests = []test{
	{name: "InvitedUntilAccepted", run: invitedUntilAccepted},
	{name: "NotifiedInSuccessor", run: notifiedInSuccessor},
}

func notifiedInSuccessor(_ *testing.T, f *fixture) {
	alice, bob, carol, dave := f.did("alice"), f.did("bob"), f.did("carol"), f.did("dave")
	convo := f.mustInvite(alice, bob, carol)
	f.ok(f.Store.Accept(f.ctx, convo, bob), "accept")
	notified := func(did string) bool {
		unread, err := f.Store.Unread(f.ctx, []string{convo}, []int64{100})
		f.ok(err, "read unread counts")
		return slices.ContainsFunc(unread, func(u persistence.UnreadCount) bool { return u.DID == did })
	}
	for range 2 {
		successor := f.mustInvite(alice)
		f.executeDirect(convo, alice, conversation.Replace{NewConvo: successor})
		convo = successor
		f.executeDirect(convo, alice, add(bob, carol, dave))
		f.executeDirect(convo, alice, send(1, "hello"))
		equal(f, [3]bool{notified(bob), notified(carol), notified(dave)}, [3]bool{true, false, false}, "who is notified")
	}
	f.executeDirect(convo, bob, conversation.Leave{})
	f.executeDirect(convo, alice, add(bob))
	f.executeDirect(convo, alice, send(3, "hello"))
	equal(f, notified(bob), false, "a member who has left is notified of the new invitation")
}

func invitedUntilAccepted(_ *testing.T, f *fixture) {
	alice, bob, carol, dave := f.did("alice"), f.did("bob"), f.did("carol"), f.did("dave")
	h := f.newClaimed(alice, bob, carol, dave)
	expect := func(invited ...string) {
		f.t.Helper()
		for range 2 { // before and after the unread counts are updated
			unread, err := f.Store.Unread(f.ctx, []string{h.convo}, []int64{h.state.Seq})
			f.ok(err, "read unread counts")
			for _, did := range []string{bob, carol, dave} {
				want := slices.Contains(invited, did)
				equal(f, f.viewOf(h.convo, did).Invited, want, did+" is invited")
				equal(f, slices.ContainsFunc(unread, func(u persistence.UnreadCount) bool { return u.DID == did }), !want, did+" is notified")
				for _, accepted := range []bool{true, false} {
					page, err := f.Store.Convos(f.ctx, persistence.ConvosQuery{Caller: did, Limit: 10, Accepted: &accepted})
					f.ok(err, "list conversations")
					equal(f, len(page.Convos) == 1, accepted != want, "listed")
				}
			}
			f.ok(f.Store.UpdateUnread(f.ctx, []string{h.convo}), "update unread counts")
		}
	}
	equal(f, f.viewOf(h.convo, alice).Invited, false, "the creator is invited")
	h.execute(alice, send(0, "hello"))
	expect(bob, carol, dave)

	f.failsWith(f.Store.Accept(f.ctx, h.convo, f.did("eve")), conversation.NotMember, "accept as a non-member")
	f.ok(f.Store.Accept(f.ctx, h.convo, bob), "accept")
	h.execute(carol, send(0, "hello"))
	f.resetUnread(h.convo, carol, h.state.Seq)
	h.execute(dave, conversation.Commit{Commit: []byte("a commit is not consent")})
	h.execute(alice, send(1, "hello"))
	expect(dave)

	h.append(f.request(h.convo, carol, send(1, "bye")), f.request(h.convo, carol, conversation.Leave{}),
		f.request(h.convo, bob, add(carol)), f.request(h.convo, alice, send(3, "hello")))
	expect(carol, dave)
	for _, m := range f.viewOf(h.convo, alice).Members {
		equal(f, m.AddedBy, cmp.Or(map[string]string{carol: bob}[m.DID], alice), "who added "+m.DID)
	}
}
