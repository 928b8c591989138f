package storetest

import (
	"cmp"
	"fmt"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var groupInfoTests = []test{
	{name: "GroupInfoMatchesCurrentEpoch", run: groupInfoMatchesCurrentEpoch},
}

func groupInfoMatchesCurrentEpoch(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := newConvoID()
	_, _, err := f.Store.Create(f.ctx, f.createRequest(convo, conversation.CreateConvo{Creator: alice, CipherSuite: cipherSuite, GroupInfo: []byte("created")}, env()))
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
