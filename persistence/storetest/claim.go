package storetest

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var claimTests = []test{
	{name: "ClaimLoadsState", run: claimLoadsState},
	{name: "ClaimIncreasesFence", run: claimIncreasesFence},
	{name: "ClaimOfOwnedConversation", run: claimOfOwnedConversation},
	{name: "ClaimAfterSessionEnded", run: claimAfterSessionEnded},
	{name: "ClaimNeedsLiveSession", run: claimNeedsLiveSession},
	{name: "ClaimManyInOrder", run: claimManyInOrder},
	{name: "ClaimReportsOutdatedUnread", run: claimReportsOutdatedUnread},
	{name: "ClaimContinuesFromLog", ownStore: true, run: claimContinuesFromLog},
	{name: "PeekReadsWhatClaimLoads", run: peekReadsWhatClaimLoads},
	{name: "AppendClaims", run: appendClaims},
	{name: "AppendClaimsOnlyIfUnchanged", run: appendClaimsOnlyIfUnchanged},
	{name: "ReleaseNeedsSessionAndFence", run: releaseNeedsSessionAndFence},
}

func claimLoadsState(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob)
	h := f.claim(f.session().ID, convo)
	equal(f, h.state.Epoch, 0, "epoch")
	equal(f, h.state.Seq, 0, "seq")
	equal(f, h.state.MLS, false, "an MLS group")
	equal(f, h.state.Creator, alice, "creator")
	h.append(
		f.request(convo, bob, send(0, "one")),
		f.request(convo, alice, conversation.AddMembers{DIDs: []string{carol}, Commit: mlsCommit(convo, 0)}),
		f.request(convo, bob, conversation.Leave{}),
	)
	got := f.claim(h.session, convo).state
	equal(f, got.Epoch, 1, "epoch")
	equal(f, got.Seq, 2, "seq")
	equal(f, got.MLS, true, "an MLS group")
	equal(f, got.Creator, alice, "creator")
	if want := []string{alice, carol}; !slices.Equal(got.Members.List(), want) {
		t.Fatalf("members: got %v, want %v", got.Members.List(), want)
	}
}

func claimIncreasesFence(t *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	mine, other := f.session().ID, f.session().ID
	first := f.claim(mine, convo)
	if first.fence <= 0 {
		t.Fatalf("the first fence is %d, want a positive one", first.fence)
	}
	again := f.claim(mine, convo)
	equal(f, again.fence, first.fence+1, "fence after claiming again")

	wb, _ := first.batch(env(), f.request(convo, alice, send(0, "late")))
	equal(f, f.appendOne(wb), persistence.Conflict, "append under the old fence")
	again.execute(alice, send(0, "in time"))

	f.ok(f.Store.Release(f.ctx, mine, []persistence.Claim{{Convo: convo, Fence: again.fence}}), "release")
	equal(f, f.claim(other, convo).fence, again.fence+1, "fence of the next owner")
}

func claimOfOwnedConversation(t *testing.T, f *fixture) {
	owner, other := f.session(), f.session()
	h := f.claim(owner.ID, f.convo(f.did("alice")))
	got := f.claimOne(other.ID, h.convo)
	equal(f, got.Outcome, persistence.ClaimOwnedElsewhere, "outcome")
	want := persistence.Owner{Session: owner.ID, Node: owner.Node, Address: owner.Address, Fence: h.fence}
	equal(f, got.Owner, want, "owner")
	h.execute(f.did("alice"), send(0, "the owner can still append"))
}

func claimAfterSessionEnded(t *testing.T, f *fixture) {
	ended, next := f.session(), f.session()
	h := f.claim(ended.ID, f.convo(f.did("alice")))
	f.ok(f.Store.EndSession(f.ctx, ended.ID), "end the session")
	taken := f.claim(next.ID, h.convo)
	equal(f, taken.fence, h.fence+1, "fence")
	wb, _ := h.batch(env(), f.request(h.convo, f.did("alice"), send(0, "late")))
	equal(f, f.appendOne(wb), persistence.Conflict, "append of the ended session")
}

func claimNeedsLiveSession(t *testing.T, f *fixture) {
	convo := f.convo(f.did("alice"))
	ended := f.session().ID
	f.ok(f.Store.EndSession(f.ctx, ended), "end the session")
	for what, session := range map[string]string{"ended": ended, "never started": newID()} {
		_, err := f.Store.Claim(f.ctx, session, []string{convo})
		f.errorIs(err, persistence.ErrSessionExpired, "claim for a session "+what)
	}
	equal(f, f.claim(f.session().ID, convo).fence, 1, "fence after rejected claims")
}

func claimManyInOrder(t *testing.T, f *fixture) {
	alice := f.did("alice")
	mine, other := f.session().ID, f.session().ID
	var ids []string
	for range 12 {
		ids = append(ids, f.convo(alice))
	}
	missing, taken := newConvoID(), f.claim(other, ids[7])
	ids[4] = missing
	slices.Reverse(ids)
	got, err := f.Store.Claim(f.ctx, mine, ids)
	f.ok(err, "claim")
	equal(f, len(got), len(ids), "results")
	for i, c := range got {
		want := persistence.ClaimGranted
		switch ids[i] {
		case missing:
			want = persistence.ClaimNotFound
		case taken.convo:
			want = persistence.ClaimOwnedElsewhere
		}
		equal(f, c.Convo, ids[i], "conversation")
		equal(f, c.Outcome, want, "outcome")
		if want == persistence.ClaimGranted {
			equal(f, c.State.Creator, alice, "creator")
			equal(f, c.State.Members.Has(alice), true, "alice is a member")
		}
	}
	none, err := f.Store.Claim(f.ctx, mine, nil)
	f.ok(err, "claim nothing")
	equal(f, len(none), 0, "results of claiming nothing")
}

func claimReportsOutdatedUnread(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	equal(f, f.claimOne(h.session, h.convo).UnreadOutdated, false, "outdated without messages")
	h = f.claim(h.session, h.convo)
	h.execute(alice, send(0, "one"))
	equal(f, f.claimOne(h.session, h.convo).UnreadOutdated, true, "outdated after a message")
	f.ok(f.Store.UpdateUnread(f.ctx, []string{h.convo}), "update unread counts")
	equal(f, f.claimOne(h.session, h.convo).UnreadOutdated, false, "outdated after an update")
}

// If someone else has written to the log, the conversation continues after the highest
// seq in the log.
func claimContinuesFromLog(t *testing.T, f *fixture) {
	alice := f.did("alice")
	h := f.newClaimed(alice)
	h.execute(alice, send(0, "one"))
	f.ok(f.Raw.InsertMessage(f.ctx, RawMessage{
		ID: newID(), Convo: h.convo, Sender: alice, Kind: conversation.KindApp, Seq: new(int64(7)),
		Ciphertext: []byte("from someone else"), At: now().Add(-time.Minute),
	}), "insert a row")
	equal(f, f.peek(h.convo), nil, "a peek at a log that is ahead")
	next := f.claim(h.session, h.convo)
	equal(f, next.state.Seq, 7, "seq")
	equal(f, next.execute(alice, send(0, "after")).Seq, 8, "seq of the next message")
	f.ok(f.Store.Release(f.ctx, next.session, []persistence.Claim{{Convo: h.convo, Fence: next.fence}}), "release")

	f.ok(f.Raw.InsertMessage(f.ctx, RawMessage{
		ID: newID(), Convo: h.convo, Sender: alice, Kind: conversation.KindApp, Seq: new(int64(9)),
		Ciphertext: []byte("from someone else"), At: now().Add(-time.Minute),
	}), "insert a row")
	equal(f, f.executeDirect(h.convo, alice, send(0, "direct")).Seq, 10, "seq of a direct message")
}

func releaseNeedsSessionAndFence(t *testing.T, f *fixture) {
	alice := f.did("alice")
	mine, other := f.session().ID, f.session().ID
	h := f.claim(mine, f.convo(alice))
	release := func(session string, fence int64) {
		t.Helper()
		f.ok(f.Store.Release(f.ctx, session, []persistence.Claim{
			{Convo: newConvoID(), Fence: 1}, {Convo: h.convo, Fence: fence},
		}), "release")
	}
	release(mine, h.fence-1)
	release(mine, h.fence+1)
	release(other, h.fence)
	equal(f, f.claimOne(other, h.convo).Outcome, persistence.ClaimOwnedElsewhere, "outcome before the release")
	release(mine, h.fence)
	equal(f, f.claimOne(other, h.convo).Outcome, persistence.ClaimGranted, "outcome after the release")
	f.ok(f.Store.Release(f.ctx, mine, nil), "release nothing")
}

// peek reads one conversation without a claim.
func (f *fixture) peek(convo string) *persistence.Peek {
	f.t.Helper()
	got, err := f.Store.Peek(f.ctx, []string{newConvoID(), convo})
	f.ok(err, "peek")
	equal(f, len(got), 2, "results of a peek")
	equal(f, got[0], nil, "a peek at a missing conversation")
	return got[1]
}

// claimingBatch returns a batch with which session claims a conversation in its current state. With the legacy server,
// it checks that there is no peek, and returns nil.
func (f *fixture) claimingBatch(session string, r *conversation.Request) *conversation.WriteBatch {
	f.t.Helper()
	p := f.peek(r.Convo)
	if equal(f, p == nil, f.LegacyServer, "no peek"); p == nil {
		return nil
	}
	wb, _ := (&claimedConvo{f: f, convo: r.Convo, state: p.State, fence: p.Fence}).batch(env(), r)
	wb.Claim, wb.BaseRev = session, p.Rev
	return wb
}

func peekReadsWhatClaimLoads(t *testing.T, f *fixture) {
	alice, owner := f.did("alice"), f.session()
	h := f.claim(owner.ID, f.convo(alice, f.did("bob")))
	last := h.append(f.request(h.convo, alice, conversation.Commit{Commit: mlsCommit(h.convo, 0)}), f.request(h.convo, alice, send(1, "one")))
	got := f.peek(h.convo)
	c := f.claimOne(owner.ID, h.convo)
	want := &persistence.Peek{
		State: c.State, Fence: h.fence, Rev: last.Rev, UnreadOutdated: true,
		Owner: persistence.Owner{Session: owner.ID, Node: owner.Node, Address: owner.Address, Fence: h.fence},
	}
	if f.LegacyServer {
		want = nil
	}
	if !reflect.DeepEqual(got, want) {
		t.Fatalf("got %+v, want %+v", got, want)
	}
	f.ok(f.Store.EndSession(f.ctx, owner.ID), "end the session")
	if got = f.peek(h.convo); got != nil {
		equal(f, got.Owner, persistence.Owner{}, "owner after its session")
	}
}

func appendClaims(_ *testing.T, f *fixture) {
	alice, mine := f.did("alice"), f.session().ID
	former, warm := f.newClaimed(alice), f.newClaimed(alice)
	f.ok(f.Store.EndSession(f.ctx, former.session), "end the session")
	first := f.claimingBatch(mine, f.request(former.convo, alice, send(0, "first")))
	if first == nil {
		return
	}
	other, _ := warm.batch(env(), f.request(warm.convo, alice, send(0, "in the same transaction")))
	out, err := f.Store.Append(f.ctx, []*conversation.WriteBatch{other, first})
	f.ok(err, "append")
	equal(f, [2]persistence.AppendOutcome(out), [2]persistence.AppendOutcome{persistence.Appended, persistence.Appended}, "outcomes")
	equal(f, first.Rev, first.BaseRev+1, "revision")
	for convo, want := range map[string]persistence.Owner{
		former.convo: {Session: mine, Fence: former.fence + 1}, warm.convo: {Session: warm.session, Fence: warm.fence},
	} {
		got := f.claimOne(f.session().ID, convo).Owner
		equal(f, persistence.Owner{Session: got.Session, Fence: got.Fence}, want, "owner")
	}
}

func appendClaimsOnlyIfUnchanged(_ *testing.T, f *fixture) {
	alice, bob, mine := f.did("alice"), f.did("bob"), f.session().ID
	for what, between := range map[string]func(former *claimedConvo){
		"a claim":        func(h *claimedConvo) { f.claim(f.session().ID, h.convo) },
		"a direct write": func(h *claimedConvo) { f.executeDirect(h.convo, bob, conversation.Leave{}) },
		"a late append that changes only the revision": func(h *claimedConvo) {
			late := h.append(f.request(h.convo, bob, conversation.Leave{}))
			equal(f, conversation.Version{Epoch: late.Epoch, Seq: late.Seq, Fence: h.fence}, late.Base, "version after leaving")
		},
	} {
		former := f.newClaimed(alice, bob)
		former.execute(alice, conversation.Commit{Commit: mlsCommit(former.convo, 0)})
		f.ok(f.Store.EndSession(f.ctx, former.session), "end the session")
		wb := f.claimingBatch(mine, f.request(former.convo, bob, send(1, "too late")))
		if wb == nil {
			return
		}
		between(former)
		before := f.peek(former.convo)
		equal(f, f.appendOne(wb), persistence.Conflict, "outcome after "+what)
		equal(f, reflect.DeepEqual(f.peek(former.convo), before), true, "unchanged by the conflict after "+what)
	}
}
