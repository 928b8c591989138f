package storetest

import (
	"fmt"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var contactTests = []test{
	{name: "DirectConvoIsFoundWhileLive", run: directConvoIsFoundWhileLive},
	{name: "ReachableAccounts", run: reachableAccounts},
}

func directConvoIsFoundWhileLive(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	create := func() (string, error) {
		id := newConvoID()
		_, _, err := f.Store.Create(f.ctx, f.createRequest(id, conversation.CreateConvo{Creator: alice, InitialMembers: []string{bob}, DirectWith: bob}, env()))
		return id, err
	}
	expect := func(ofAlice, ofBob, what string) {
		f.t.Helper()
		for _, c := range [][3]string{{alice, bob, ofAlice}, {bob, alice, ofBob}, {alice, f.did("carol"), ""}} {
			got, err := f.Store.DirectConvo(f.ctx, c[0], c[1])
			f.ok(err, "find a direct conversation")
			equal(f, got, c[2], "direct conversation of "+c[0]+" "+what)
		}
	}
	f.convo(alice, bob)
	expect("", "", "beside a group of two")
	first, err := create()
	f.ok(err, "create a direct conversation")
	expect(first, first, "after its creation")
	_, err = create()
	f.failsWith(err, conversation.DirectConvoExists, "create another")
	f.block(bob, alice)
	expect(first, "", "during a block")
	f.executeDirect(first, alice, conversation.Leave{})
	expect("", "", "after one has left")
}

func reachableAccounts(_ *testing.T, f *fixture) {
	alice, first, second := f.did("alice"), f.did("zoe"), f.did("bob")
	blocker, used, expired := f.did("blocker"), f.did("used"), f.did("expired")
	f.publishFor(first, "phone", "1", "2")
	f.publishFor(second, "phone", "last")
	f.publishFor(blocker, "phone", "1")
	f.block(blocker, alice)
	f.invite(alice, used, f.publishFor(used, "phone", "1")...)
	f.publishUntil(expired, "1", now().Add(-time.Hour))
	dids := []string{first, blocker, used, expired, f.did("unknown"), second}
	expect := func(caller, suite string, want ...string) {
		f.t.Helper()
		got, err := f.Store.Reachable(f.ctx, persistence.KeyPackagesQuery{Caller: caller, DIDs: dids, CipherSuite: suite})
		f.ok(err, "find reachable accounts")
		equal(f, fmt.Sprint(got), fmt.Sprint(want), "accounts that "+caller+" can reach")
	}
	expect(alice+"#phone", "", first, second)
	expect(f.did("carol"), cipherSuite, first, blocker, second)
	expect(alice, "another suite")
}
