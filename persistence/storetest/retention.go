package storetest

import (
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var retentionTests = []test{
	{name: "ProposalsAreKeptWithTheirCommit", ownStore: true, run: proposalsAreKeptWithTheirCommit},
	{name: "UsedKeyPackagesStayUsed", ownStore: true, run: usedKeyPackagesStayUsed},
}

func proposalsAreKeptWithTheirCommit(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	for epoch := range int64(3) { // each epoch has two proposals and a message, and all but the last end with a commit
		content := func(kind conversation.ContentType) *conversation.Request {
			return f.request(h.convo, alice, conversation.Send{Epoch: epoch, Ciphertext: mlsMessage(h.convo, epoch, kind)})
		}
		wb, next := h.batch(expiredEnv(), content(conversation.ContentProposal), content(conversation.ContentProposal), content(conversation.ContentApplication))
		equal(f, f.appendOne(wb), persistence.Appended, "outcome of the append")
		if h.state = next; epoch < 2 {
			h.appendAt(expiredEnv(), f.request(h.convo, alice, conversation.Commit{Commit: mlsCommit(h.convo, epoch)}))
		}
	}
	f.expectSeqs(f.log(h.convo, bob), []int64{1, 2, 4, 5, 6, 8, 9, 10}, "the log before a cleanup")
	f.updateUnread(h.convo)
	deleted := int64(0)
	for range 6 {
		deleted += f.deleteExpired(noRetention, 1).Messages
	}
	equal(f, deleted, 3, "messages deleted")
	f.expectSeqs(f.log(h.convo, bob), []int64{1, 2, 4, 5, 6, 8, 9, 10}, "the log without messages")
	f.expectNoDamage("after messages were deleted")

	r := persistence.Retention{Commits: time.Hour}
	equal(f, f.deleteExpired(r, 100).Commits, 1, "commits deleted, which never include the newest")
	f.expectSeqs(f.log(h.convo, bob), []int64{5, 6, 8, 9, 10}, "the log without its first commit")
	equal(f, f.deleteExpired(r, 100).Messages, 2, "proposals deleted")
	f.expectNoDamage("after proposals were deleted")
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 9}, "after the deletions")
	f.resetUnread(h.convo, bob, h.state.Seq)
	f.expectUnread(h.convo, map[string]int64{bob: 0}, "after reading")
}

func usedKeyPackagesStayUsed(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	packages := f.publishFor(bob, "phone", "1", "last")
	used, lastResort := packages[0], packages[1]
	f.invite(alice, bob, used)
	f.invite(alice, bob, lastResort)
	equal(f, f.deleteExpired(noRetention, 100).KeyPackages, 1, "key packages deleted")
	f.deleteExpired(noRetention, 100)
	f.removeDevice(bob, "phone")

	f.publishFor(bob, "phone", "1", "last")
	f.expectDeviceKeyPackages(bob, "phone", lastResort)
	err := f.tryExecuteDirect(f.convo(alice), alice, conversation.AddMembers{
		DIDs: []string{bob}, KeyPackages: []conversation.KeyPackageRef{{DID: bob, Hash: used.Hash}},
	})
	f.failsWith(err, conversation.KeyPackageNotFound, "a second use")
	f.invite(alice, bob, lastResort)
}
