package storetest

import (
	"cmp"
	"fmt"
	"slices"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var recoveryTests = []test{
	{name: "GroupInfoIsOfTheCurrentEpoch", run: groupInfoIsOfTheCurrentEpoch},
	{name: "FirstReplacementWins", run: firstReplacementWins},
	{name: "Consent", run: consent},
}

func groupInfoIsOfTheCurrentEpoch(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := newConvoID()
	_, _, err := f.Store.Create(f.ctx, f.creation(convo, conversation.CreateConvo{Creator: alice, CipherSuite: cipherSuite, GroupInfo: []byte("created")}, env()))
	f.ok(err, "create")
	expect := func(did, want string) {
		f.t.Helper()
		info, err := f.Store.GroupInfo(f.ctx, convo, did)
		equal(f, cmp.Or(string(conversation.CodeOf(err)), fmt.Sprintf("%d %s", info.Epoch, info.Data)), want, "GroupInfo")
	}
	commit := func(info string) *conversation.Request {
		return f.request(convo, alice, conversation.Commit{Commit: []byte("commit"), GroupInfo: []byte(info)})
	}
	expect(alice, "0 created")
	f.executeDirect(convo, alice, conversation.AddMembers{DIDs: []string{bob}, Commit: []byte("add"), GroupInfo: []byte("added")})
	expect(bob, "1 added")
	h := f.claim(f.session().ID, convo)
	stale, _ := h.batch(env(), commit("stale"))
	h.append(commit("first"), commit("second"), f.request(convo, bob, send(3, "hello")))
	equal(f, f.appendOne(stale), persistence.Conflict, "a stale batch")
	expect(bob, "3 second")
	h.append(commit("outdated"), commit(""))
	expect(bob, "GroupInfoNotFound")
	h.execute(alice, conversation.Leave{Target: bob, Commit: []byte("remove"), GroupInfo: []byte("removed")})
	expect(alice, "6 removed")
	expect(bob, "NotMember")
}

func (f *fixture) viewOf(convo, did string) persistence.ConvoView {
	f.t.Helper()
	v, err := f.Store.Convo(f.ctx, convo, did)
	f.ok(err, "read the conversation")
	return v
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

func consent(_ *testing.T, f *fixture) {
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

	f.failsWith(f.Store.Accept(f.ctx, h.convo, f.did("eve")), conversation.NotMember, "accept as a stranger")
	f.ok(f.Store.Accept(f.ctx, h.convo, bob), "accept")
	h.execute(carol, send(0, "hello"))
	f.ok(f.Store.ResetUnread(f.ctx, h.convo, carol, h.state.Seq), "mark as read")
	h.execute(dave, conversation.Commit{Commit: []byte("a commit is no consent")})
	h.execute(alice, send(1, "hello"))
	expect(dave)

	h.append(f.request(h.convo, carol, send(1, "bye")), f.request(h.convo, carol, conversation.Leave{}),
		f.request(h.convo, bob, add(carol)), f.request(h.convo, alice, send(3, "hello")))
	expect(carol, dave)
	for _, m := range f.viewOf(h.convo, alice).Members {
		equal(f, m.AddedBy, cmp.Or(map[string]string{carol: bob}[m.DID], alice), "who added "+m.DID)
	}
}
