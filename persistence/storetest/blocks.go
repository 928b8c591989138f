package storetest

import (
	"fmt"
	"slices"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var blockTests = []test{
	{name: "BlocksAreListedAndLimited", run: blocksAreListedAndLimited},
	{name: "BlockWithholdsKeyPackages", run: blockWithholdsKeyPackages},
	{name: "BlockHidesInvitations", run: blockHidesInvitations},
	{name: "BlockHidesDevices", run: blockHidesDevices},
	{name: "BlockKeepsAcceptedConversations", run: blockKeepsAcceptedConversations},
}

func (f *fixture) block(caller, blocked string) []persistence.Invitation {
	f.t.Helper()
	hidden, err := f.Store.Block(f.ctx, caller, blocked, conversation.MaxBlocks)
	f.ok(err, "block")
	return hidden
}

// expectVisible checks whether each way to list conversations shows convo to did, an active member.
func (f *fixture) expectVisible(convo, did string, want bool) {
	f.t.Helper()
	accepted := false
	_, err := f.Store.Convo(f.ctx, convo, did)
	equal(f, conversation.CodeOf(err) != conversation.NotMember, want, "readable")
	if !want {
		f.failsWith(f.Store.Accept(f.ctx, convo, did), conversation.NotMember, "accept a hidden invitation")
	}
	for _, q := range []persistence.ConvosQuery{{}, {Convo: convo}, {Accepted: &accepted}} {
		q.Caller, q.Limit = did, conversation.MaxPage
		page, err := f.Store.Convos(f.ctx, q)
		f.ok(err, "list conversations")
		if listed := slices.ContainsFunc(page.Convos, func(v persistence.ConvoView) bool { return v.ID == convo }); q.Accepted == nil || listed {
			equal(f, listed, want, "listed")
		}
	}
	found, err := f.Store.Memberships(f.ctx, []string{did}, nil)
	f.ok(err, "read memberships")
	equal(f, slices.ContainsFunc(found, func(m persistence.Membership) bool { return m.Convo == convo }), want, "has a membership")
}

func blocksAreListedAndLimited(_ *testing.T, f *fixture) {
	bob, a, b, c := f.did("bob"), f.did("a"), f.did("b"), f.did("c")
	list := func(after string, limit int) string {
		blocks, err := f.Store.ListBlocks(f.ctx, bob, after, limit)
		f.ok(err, "list blocks")
		dids := ""
		for _, block := range blocks {
			equal(f, block.CreatedAt.IsZero(), false, "the time is missing")
			dids += block.DID
		}
		return dids
	}
	for _, did := range []string{b, a, a} {
		_, err := f.Store.Block(f.ctx, bob+"#phone", did, 2)
		f.ok(err, "block")
	}
	_, err := f.Store.Block(f.ctx, bob, c, 2)
	f.failsWith(err, conversation.TooManyBlocks, "block beyond the limit")
	equal(f, list("", 1), a, "first page")
	equal(f, list(a, 10), b, "second page")
	for range 2 {
		_, err = f.Store.Unblock(f.ctx, bob, a)
		f.ok(err, "unblock")
	}
	equal(f, list("", 10), b, "blocks")
}

func blockWithholdsKeyPackages(_ *testing.T, f *fixture) {
	alice, bob, eve := f.did("alice"), f.did("bob")+"#phone", f.did("eve")
	k := f.publish(bob, "one")
	f.block(f.did("bob"), eve)
	equal(f, len(f.findKeyPackagesBy(persistence.KeyPackagesQuery{Caller: eve + "#x", DIDs: []string{bob}})), 0, "found by the blocked account")
	equal(f, len(f.findKeyPackagesBy(persistence.KeyPackagesQuery{Caller: alice, DIDs: []string{bob}})), 1, "found by others")

	use := conversation.AddMembers{DIDs: []string{bob}, KeyPackages: []conversation.KeyPackageRef{{DID: bob, Hash: k.Hash}}}
	convo := f.convo(eve, alice)
	f.failsWith(f.tryExecuteDirect(convo, eve, use), conversation.KeyPackageNotFound, "use directly")
	h := f.claim(f.session().ID, convo)
	wb, _ := h.batch(env(), f.request(convo, eve, use))
	equal(f, f.appendOne(wb), persistence.KeyPackageGone, "outcome of the append")
	h.execute(alice, use)
}

func blockHidesInvitations(_ *testing.T, f *fixture) {
	bob, eve := f.did("bob"), f.did("eve")
	before, h := f.convo(eve+"#x", bob), f.newClaimed(eve)
	equal(f, fmt.Sprint(f.block(bob, eve)), fmt.Sprint([]persistence.Invitation{{Convo: before, DID: bob}}), "hidden invitations")
	f.expectVisible(before, bob, false)
	expectNoWelcome := func() {
		f.t.Helper()
		current, err := f.Store.PendingWelcomes(f.ctx, bob, "", "", 10)
		f.ok(err, "list welcomes")
		all, err := f.Store.AllPendingWelcomes(f.ctx, bob, "", "", 10)
		f.ok(err, "list all welcomes")
		found, err := f.Store.Memberships(f.ctx, []string{bob}, []string{h.convo})
		f.ok(err, "read memberships")
		equal(f, len(current)+len(all)+len(found), 0, "welcomes and memberships")
		_, err = f.Store.NextWelcome(f.ctx, h.convo, bob, "", -1)
		f.failsWith(err, conversation.WelcomeNotFound, "read the next welcome")
	}
	invite, remove := conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte("w")}, conversation.Leave{Target: bob}
	h.execute(eve, invite)
	f.expectVisible(h.convo, bob, false)
	expectNoWelcome()
	_, err := f.Store.Welcome(f.ctx, h.convo, bob, "")
	f.failsWith(err, conversation.WelcomeNotFound, "read the welcome")
	equal(f, len(f.viewOf(h.convo, eve).Members), 2, "members that the blocked account sees")
	h.execute(eve, remove)
	expectNoWelcome()
	h.append(f.request(h.convo, eve, invite), f.request(h.convo, eve, remove))
	expectNoWelcome()

	revealed, err := f.Store.Unblock(f.ctx, bob, eve)
	f.ok(err, "unblock")
	equal(f, len(revealed), 1, "revealed invitations")
	f.expectVisible(before, bob, true)
}

func blockKeepsAcceptedConversations(_ *testing.T, f *fixture) {
	bob, carol, dave, eve := f.did("bob"), f.did("carol"), f.did("dave"), f.did("eve")
	h := f.newClaimed(eve, bob, carol, dave)
	f.ok(f.Store.Accept(f.ctx, h.convo, bob), "accept")
	h.execute(carol, send(0, "counts as consent"))
	first, second := f.convo(eve, bob, carol, dave), f.convo(eve)
	for _, did := range []string{bob, carol, dave} {
		f.block(did, eve)
		f.expectVisible(first, did, false)
	}
	h.execute(eve, conversation.Replace{NewConvo: first})
	f.executeDirect(first, eve, conversation.Replace{NewConvo: second})
	f.executeDirect(second, eve, add(bob, carol, dave))
	for _, convo := range []string{h.convo, first, second} {
		for _, did := range []string{bob, carol, dave} {
			f.expectVisible(convo, did, did != dave)
		}
	}
	f.executeDirect(second, bob, conversation.Leave{})
	f.executeDirect(second, eve, add(bob))
	f.expectVisible(second, bob, false)
}

func blockHidesDevices(_ *testing.T, f *fixture) {
	alice, bob, eve := f.did("alice"), f.did("bob"), f.did("eve")
	hidden, accepted := f.convo(eve, alice, bob), f.convo(eve, bob)
	f.ok(f.Store.Accept(f.ctx, accepted, bob), "accept")
	f.block(bob, eve)
	blocks := func(convo, caller string) bool {
		roster, err := f.Store.Roster(f.ctx, convo, caller, "")
		f.ok(err, "read the members")
		return slices.ContainsFunc(roster.Members, func(m persistence.RosterMember) bool { return m.BlocksCaller })
	}
	equal(f, blocks(hidden, eve), true, "hidden from the blocked account")
	equal(f, blocks(hidden, alice), false, "hidden from another member")
	equal(f, blocks(accepted, eve), false, "hidden in an accepted conversation")
	change, err := f.Store.PublishKeyPackages(f.ctx, persistence.KeyPackageUpload{Request: &conversation.Request{Caller: bob}, Device: "phone"})
	f.ok(err, "register")
	equal(f, len(change.Convos), 1, "conversations that learn of a new device")
	change, err = f.Store.RemoveDevice(f.ctx, bob, "phone")
	f.ok(err, "remove")
	equal(f, len(change.Convos), 1, "conversations that learn of a removed device")
}
