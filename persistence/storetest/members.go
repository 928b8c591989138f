package storetest

import (
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var memberTests = []test{
	{name: "MemberJoins", run: memberJoins},
	{name: "MemberLeavesAndReturns", run: memberLeavesAndReturns},
	{name: "MemberJoinsAndLeavesInOneBatch", run: memberJoinsAndLeavesInOneBatch},
	{name: "MemberReturnsInOneBatch", run: memberReturnsInOneBatch},
	{name: "ReturningReplacesOldWelcome", run: returningReplacesOldWelcome},
	{name: "LastMemberLeaves", run: lastMemberLeaves},
	{name: "NewMembersReadFromJoining", run: newMembersReadFromJoining},
	{name: "LateResetAfterReturn", run: lateResetAfterReturn},
	{name: "CreatorLeaves", run: creatorLeaves},
}

func (f *fixture) members(convo, caller string) map[string]persistence.MemberView {
	f.t.Helper()
	v, err := f.Store.Convo(f.ctx, convo, caller)
	f.ok(err, "read a conversation")
	out := map[string]persistence.MemberView{}
	for _, m := range v.Members {
		out[m.DID] = m
	}
	equal(f, len(out), len(v.Members), "members listed once each")
	return out
}

func memberJoins(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob#phone")
	h := f.newClaimed(alice)
	h.execute(alice, send(0, "before bob"))
	at := now()
	h.appendAt(envAt(at), f.request(h.convo, alice, add(bob)))
	got := f.members(h.convo, bob)
	equal(f, len(got), 2, "members")
	f.sameTime(got[bob].JoinedAt, at, "when bob joined")
	equal(f, f.unread(h.convo, bob), 0, "bob's unread messages")
	f.ok(f.Store.UpdateUnread(f.ctx, []string{h.convo}), "update unread counts")
	equal(f, f.unread(h.convo, bob), 0, "bob's unread messages after an update")
	equal(f, f.log(h.convo, bob).LastSeq, 2, "last seq in bob's log")
}

func memberLeavesAndReturns(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.execute(alice, send(0, "one"))
	h.execute(alice, send(0, "two"))
	f.ok(f.Store.UpdateUnread(f.ctx, []string{h.convo}), "update unread counts")
	equal(f, f.unread(h.convo, bob), 2, "bob's unread messages")

	h.execute(alice, conversation.Leave{Target: bob})
	_, err := f.Store.Epoch(f.ctx, h.convo, bob)
	f.failsWith(err, conversation.NotMember, "epoch for a former member")
	h.execute(alice, send(1, "unseen by bob"))
	equal(f, f.log(h.convo, bob).LastSeq, 3, "last seq in bob's log")
	equal(f, len(f.members(h.convo, alice)), 1, "members")

	at := now()
	h.appendAt(envAt(at), f.request(h.convo, alice, add(bob)))
	f.sameTime(f.members(h.convo, alice)[bob].JoinedAt, at, "when bob joined again")
	equal(f, f.unread(h.convo, bob), 0, "bob's unread messages on return")
	h.execute(alice, send(2, "seen by bob"))
	f.ok(f.Store.UpdateUnread(f.ctx, []string{h.convo}), "update unread counts")
	equal(f, f.unread(h.convo, bob), 1, "bob's unread messages after one more")
	equal(f, f.log(h.convo, bob).LastSeq, 6, "last seq in bob's log on return")
}

func memberJoinsAndLeavesInOneBatch(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice)
	h.append(
		f.request(h.convo, alice, add(bob)),
		f.request(h.convo, alice, send(1, "while bob is there")),
		f.request(h.convo, bob, conversation.Leave{}),
		f.request(h.convo, alice, send(2, "after bob")),
	)
	equal(f, f.claim(h.session, h.convo).state.Members.Has(bob), false, "bob is a member")
	equal(f, f.log(h.convo, bob).LastSeq, 3, "last seq in bob's log")
	_, err := f.Store.Epoch(f.ctx, h.convo, bob)
	f.failsWith(err, conversation.NotMember, "epoch for a former member")
}

func memberReturnsInOneBatch(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.append(
		f.request(h.convo, alice, send(0, "before")),
		f.request(h.convo, bob, conversation.Leave{}),
		f.request(h.convo, alice, send(1, "between")),
		f.request(h.convo, alice, add(bob)),
		f.request(h.convo, alice, send(2, "after")),
	)
	f.ok(f.Store.UpdateUnread(f.ctx, []string{h.convo}), "update unread counts")
	equal(f, f.unread(h.convo, bob), 1, "bob's unread messages")
	equal(f, f.log(h.convo, bob).LastSeq, 5, "last seq in bob's log")
}

func returningReplacesOldWelcome(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice)
	h.execute(alice, conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte("first")})
	h.execute(bob, conversation.Leave{})
	h.execute(alice, conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte("second")})
	w, err := f.Store.Welcome(f.ctx, h.convo, bob, "")
	f.ok(err, "read the welcome")
	f.sameBytes(w.Data, []byte("second"), "welcome")
	f.ok(f.Store.ConfirmWelcome(f.ctx, h.convo, bob, "", true), "confirm")
	_, err = f.Store.Welcome(f.ctx, h.convo, bob, "")
	f.failsWith(err, conversation.WelcomeNotFound, "no older welcome appears")

	h.execute(bob, conversation.Leave{})
	h.execute(alice, conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte("third")})
	h.execute(bob, conversation.Leave{})
	h.execute(alice, add(bob))
	_, err = f.Store.Welcome(f.ctx, h.convo, bob, "")
	f.failsWith(err, conversation.WelcomeNotFound, "a return without welcome")
}

// The last member can leave an MLS group without a commit. The conversation then has no
// members.
func lastMemberLeaves(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	for _, name := range []string{"by its owner", "directly"} {
		h := f.newClaimed(alice)
		h.execute(alice, conversation.AddMembers{DIDs: []string{bob}, Commit: mlsCommit(h.convo, 0), Welcome: []byte("w")})
		h.execute(alice, conversation.Leave{})
		if name == "by its owner" {
			h.execute(bob, conversation.Leave{})
		}
		f.ok(f.Store.EndSession(f.ctx, h.session), "end the session")
		if name == "directly" {
			f.executeDirect(h.convo, bob, conversation.Leave{})
		}
		_, err := f.Store.Convo(f.ctx, h.convo, bob)
		f.failsWith(err, conversation.NotMember, name+": the conversation for its last member")
		f.failsWith(f.tryExecuteDirect(h.convo, bob, send(1, "x")), conversation.NotMember, name+": a message of its last member")
		f.expectSeqs(f.log(h.convo, bob), []int64{1}, name+": log of its last member")
		closed := f.claim(f.session().ID, h.convo)
		equal(f, closed.state.Members.Len(), 0, name+": members")
		_, _, err = f.Store.Create(f.ctx, f.createRequest(h.convo, conversation.CreateConvo{Creator: alice}, env()))
		f.failsWith(err, conversation.ConvoAlreadyExists, name+": a new conversation with the same ID")
		o, err := f.Store.Overview(f.ctx, h.convo)
		f.ok(err, "read the overview")
		equal(f, len(o.Members), 2, name+": former members")
	}
}

func newMembersReadFromJoining(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	h := f.newWithCommits(2, alice) // seq 1 to 3, epoch 2
	h.execute(alice, add(bob, carol))
	lastMessage := func(did string) time.Time {
		t.Helper()
		v, err := f.Store.Convo(f.ctx, h.convo, did)
		f.ok(err, "read the conversation")
		return v.LastMessageAt
	}
	equal(f, lastMessage(alice).IsZero(), false, "no last message for the creator")
	equal(f, lastMessage(bob).IsZero(), true, "no last message for a new member")
	h.execute(alice, send(3, "5"))
	f.sameTime(lastMessage(bob), lastMessage(alice), "last message")
	h.execute(carol, conversation.Leave{})
	h.execute(alice, send(4, "7"))
	first := f.log(h.convo, alice).Messages[0].ID
	for did, last := range map[string]int64{bob: 7, carol: 6} {
		want := seqRange(4, last)
		for _, q := range []persistence.MessagesQuery{{}, {SinceSeq: new(int64(0))}, {SinceSeq: new(int64(3))}, {SinceID: first}} {
			q.Convo, q.Caller = h.convo, did
			f.expectSeqs(f.messages(q), want, "log of "+did)
			q.Limit = 2
			if q.SinceID != "" || q.SinceSeq != nil {
				f.expectSeqs(f.messages(q), want[:2], "first page of "+did)
			}
		}
		f.expectEpochs(f.commits(persistence.CommitsQuery{Convo: h.convo, Caller: did}), []int64{3, 4}, "commits of "+did)
		f.expectEpochs(f.commits(persistence.CommitsQuery{Convo: h.convo, Caller: did, To: new(int64(2))}), []int64{}, "earlier commits of "+did)
	}
	h.execute(alice, add(carol))
	f.expectSeqs(f.log(h.convo, carol), []int64{4, 5, 6, 8}, "log of a member who was added again")
	f.expectSeqs(f.log(h.convo, alice), seqRange(1, 8), "log of the creator")
}

// A member reads the log, is removed and added again, and only then marks the messages
// as read.
func lateResetAfterReturn(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newWithMessages(3, alice, bob)
	h.execute(alice, conversation.Leave{Target: bob})
	h.execute(alice, add(bob))
	h.execute(alice, send(2, "6"))
	f.resetUnread(h.convo, bob, 1)
	f.expectUnread(h.convo, map[string]int64{bob: 1}, "before the update")
	f.updateUnread(h.convo)
	f.resetUnread(h.convo, bob, 1)
	f.expectUnread(h.convo, map[string]int64{bob: 1}, "after the update")
}

// If the creator leaves, the member who joined first becomes the creator.
func creatorLeaves(t *testing.T, f *fixture) {
	alice, bob, carol, dave := f.did("alice"), f.did("bob"), f.did("carol"), f.did("dave")
	h := f.newClaimed(alice)
	at := now()
	h.appendAt(envAt(at.Add(time.Second)), f.request(h.convo, alice, add(bob)))
	h.appendAt(envAt(at), f.request(h.convo, alice, add(dave, carol))) // by a node whose clock is slow
	h.execute(alice, conversation.Leave{})
	equal(f, h.state.Creator, carol, "creator in memory")
	creator := func(want, reader, when string) {
		t.Helper()
		v, err := f.Store.Convo(f.ctx, h.convo, reader)
		f.ok(err, "read the conversation")
		equal(f, v.Creator, want, "creator "+when)
	}
	creator(carol, bob, "after alice has left")
	equal(f, f.claim(h.session, h.convo).state.Creator, carol, "creator after a reload")
	f.ok(f.Store.EndSession(f.ctx, h.session), "end the session")
	f.failsWith(f.tryExecuteDirect(h.convo, bob, conversation.Leave{Target: dave}), conversation.NotAuthorized, "removal by another member")

	f.executeDirect(h.convo, carol, conversation.Leave{})
	creator(dave, bob, "after carol has left")
	f.executeDirect(h.convo, dave, conversation.Leave{Target: bob})
	f.executeDirect(h.convo, dave, add(alice))
	creator(dave, alice, "after alice has come back")
}
