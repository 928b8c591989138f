package storetest

import (
	"context"
	"errors"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var operationsTests = []test{
	{name: "OverviewContainsEverything", run: overviewContainsEverything},
	{name: "OwnerOfConversation", run: ownerOfConversation},
	{name: "PingAndStats", run: pingAndStats},
	{name: "CanceledContext", run: canceledContext},
	{name: "ClosedIsUnavailable", ownStore: true, run: closedIsUnavailable},
	{name: "DeleteExpiredRows", ownStore: true, run: deleteExpiredRows},
	{name: "DeleteExpiredPendingWelcomes", ownStore: true, run: deleteExpiredPendingWelcomes},
	{name: "DeleteExpiredInBatches", ownStore: true, run: deleteExpiredInBatches},
	{name: "DeleteExpiredCountsMessagesFirst", ownStore: true, run: deleteExpiredCountsMessagesFirst},
	{name: "DeleteExpiredUpdatesUnreadAfterCrash", ownStore: true, run: deleteExpiredUpdatesUnreadAfterCrash},
	{name: "DeleteExpiredLeavesLogsUsable", ownStore: true, run: deleteExpiredLeavesLogsUsable},
}

func overviewContainsEverything(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	at := now().Add(-time.Minute)
	convo := f.convoAt(at, alice, bob)
	f.executeDirectAt(envAt(at.Add(time.Second)), convo, alice, send(0, "1"))
	f.executeDirectAt(envAt(at.Add(2*time.Second)), convo, alice, send(0, "2"))
	f.executeDirectAt(envAt(at.Add(3*time.Second)), convo, alice, add(carol))
	f.executeDirectAt(envAt(at.Add(4*time.Second)), convo, carol, send(1, "4"))
	f.executeDirectAt(envAt(at.Add(5*time.Second)), convo, carol, conversation.Leave{})

	o, err := f.Store.Overview(f.ctx, convo)
	f.ok(err, "read the overview")
	equal(f, o.ID, convo, "id")
	equal(f, o.Epoch, 2, "epoch")
	equal(f, o.Seq, 5, "seq")
	equal(f, o.Creator, alice, "creator")
	f.sameTime(o.CreatedAt, at, "time of creation")
	equal(f, len(o.Members), 3, "members")
	for _, m := range o.Members {
		equal(f, m.LeftAt != nil, m.DID == carol, m.DID+" has left")
		if m.DID == bob {
			equal(f, m.Unread, 3, "bob's unread messages")
		}
	}
	want := []persistence.EpochSummary{
		{Epoch: 0, Messages: 2, First: at.Add(time.Second), Last: at.Add(2 * time.Second)},
		{Epoch: 1, Commits: 1, Messages: 1, First: at.Add(3 * time.Second), Last: at.Add(4 * time.Second)},
		{Epoch: 2, Commits: 1, First: at.Add(5 * time.Second), Last: at.Add(5 * time.Second)},
	}
	equal(f, len(o.ByEpoch), len(want), "epochs")
	for i, w := range want {
		g := o.ByEpoch[i]
		equal(f, g.Epoch, w.Epoch, "epoch")
		equal(f, g.Commits, w.Commits, "commits")
		equal(f, g.Messages, w.Messages, "messages")
		f.sameTime(g.First, w.First, "first")
		f.sameTime(g.Last, w.Last, "last")
	}
	_, err = f.Store.Overview(f.ctx, newConvoID())
	f.failsWith(err, conversation.ConvoNotFound, "overview of a missing conversation")
}

func ownerOfConversation(t *testing.T, f *fixture) {
	convo := f.convo(f.did("alice"))
	noOwner := func(when string) {
		t.Helper()
		h, held, err := f.Store.Owner(f.ctx, convo)
		f.ok(err, "find the owner "+when)
		equal(f, h, persistence.Owner{}, "owner "+when)
		equal(f, held, false, "owned "+when)
	}
	noOwner("before a claim")
	first, second := f.session(), f.session()
	claim := f.claim(first.ID, convo)
	h, held, err := f.Store.Owner(f.ctx, convo)
	f.ok(err, "find the owner")
	equal(f, held, true, "owned")
	equal(f, h, persistence.Owner{Session: first.ID, Node: first.Node, Address: first.Address, Fence: claim.fence}, "owner")
	f.ok(f.Store.Release(f.ctx, first.ID, []persistence.Claim{{Convo: convo, Fence: claim.fence}}), "release")
	noOwner("after the release")
	f.claim(second.ID, convo)
	f.ok(f.Store.EndSession(f.ctx, second.ID), "end the session")
	noOwner("after its session's end")

	_, _, err = f.Store.Owner(f.ctx, newConvoID())
	f.failsWith(err, conversation.ConvoNotFound, "owner of a missing conversation")
}

func pingAndStats(t *testing.T, f *fixture) {
	f.ok(f.Store.Ping(f.ctx), "ping")
	if s := f.Store.Stats(); s.Max <= 0 || s.Active+s.Idle > s.Max {
		t.Fatalf("stats: %+v", s)
	}
}

// A call with a canceled context returns an error and has no effect.
func canceledContext(t *testing.T, f *fixture) {
	alice := f.did("alice")
	h := f.newClaimed(alice)
	ctx, cancel := context.WithCancel(f.ctx)
	cancel()
	wb, _ := h.batch(env(), f.request(h.convo, alice, send(0, "1")))
	_, err := f.Store.Append(ctx, []*conversation.WriteBatch{wb})
	if !errors.Is(err, context.Canceled) && !errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("append: got error %v", err)
	}
	_, err = f.Store.Epoch(ctx, h.convo, alice)
	if !errors.Is(err, context.Canceled) && !errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("epoch: got error %v", err)
	}
	equal(f, f.log(h.convo, alice).LastSeq, 0, "last seq")
	equal(f, f.appendOne(wb), persistence.Appended, "the same batch without cancellation")
}

func closedIsUnavailable(t *testing.T, f *fixture) {
	alice := f.did("alice")
	h := f.newClaimed(alice)
	wb, _ := h.batch(env(), f.request(h.convo, alice, send(0, "1")))
	f.ok(f.Store.Close(), "close")
	calls := map[string]func() error{
		"Ping":         func() error { return f.Store.Ping(f.ctx) },
		"RenewSession": func() error { return f.Store.RenewSession(f.ctx, h.session) },
		"LiveSessions": func() error { _, err := f.Store.LiveSessions(f.ctx); return err },
		"Claim":        func() error { _, err := f.Store.Claim(f.ctx, h.session, []string{h.convo}); return err },
		"Append":       func() error { _, err := f.Store.Append(f.ctx, []*conversation.WriteBatch{wb}); return err },
		"Lookup": func() error {
			_, err := f.Store.Lookup(f.ctx, []string{h.convo}, []persistence.RequestKey{{ID: newID()}})
			return err
		},
		"ExecuteDirect": func() error { return f.tryExecuteDirect(h.convo, alice, send(0, "1")) },
		"Create": func() error {
			_, _, err := f.Store.Create(f.ctx, f.creation(newConvoID(), conversation.CreateConvo{Creator: alice}, env()))
			return err
		},
		"UpdateUnread": func() error { return f.Store.UpdateUnread(f.ctx, []string{h.convo}) },
		"Epoch":        func() error { _, err := f.Store.Epoch(f.ctx, h.convo, alice); return err },
		"Messages": func() error {
			_, err := f.Store.Messages(f.ctx, persistence.MessagesQuery{Convo: h.convo, Caller: alice, Limit: 1})
			return err
		},
		"DeleteExpired": func() error { _, err := f.Store.DeleteExpired(f.ctx, persistence.Retention{}, 1); return err },
	}
	for name, call := range calls {
		f.is(call(), persistence.ErrUnavailable, name)
	}
}

// deleteAllExpired deletes everything that has expired or ended.
var deleteAllExpired = persistence.Retention{
	Requests: time.Nanosecond, Welcomes: time.Nanosecond, Sessions: time.Nanosecond,
}

func (f *fixture) deleteExpired(r persistence.Retention, batch int) persistence.CleanupCounts {
	f.t.Helper()
	got, err := f.Store.DeleteExpired(f.ctx, r, batch)
	f.ok(err, "delete expired rows")
	equal(f, got.Busy, false, "busy")
	return got
}

func deleteExpiredRows(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	f.executeDirect(convo, alice, send(0, "stays"))
	f.executeDirectAt(expired(), convo, alice, send(0, "goes"))
	kept, used := f.publish(bob, "stays"), f.publish(bob, "goes, consumed")
	f.publishUntil(bob, "goes, expired", now().Add(-time.Second))
	f.executeDirect(convo, alice, conversation.AddMembers{
		DIDs: []string{bob}, Welcome: []byte("goes"), KeyPackages: []conversation.KeyPackageRef{{DID: bob, Hash: used.Hash}},
	})
	f.confirm(convo, bob, true)
	_, err := f.Store.ExecuteDirect(f.ctx, f.keyed(convo, bob, "k", send(1, "its record goes")), env())
	f.ok(err, "send with a key")
	live, over := f.session(), f.session()
	f.ok(f.Store.EndSession(f.ctx, over.ID), "end a session")
	f.ok(f.Store.RequestRelease(f.ctx, over.ID, convo), "request a release from an ended session")
	f.ok(f.Store.RequestRelease(f.ctx, live.ID, convo), "request a release from a live session")

	long := persistence.Retention{Requests: time.Hour, Welcomes: time.Hour, Sessions: time.Hour}
	got := f.deleteExpired(long, 100)
	equal(f, got.Messages, 1, "messages deleted")
	equal(f, got.Welcomes+got.Requests+got.Sessions, 0, "deleted before their time")
	got = f.deleteExpired(deleteAllExpired, 100)
	equal(f, got.Messages, 0, "messages deleted again")
	equal(f, got.Commits, 0, "commits deleted")
	equal(f, got.Welcomes, 1, "welcomes deleted")
	equal(f, got.Sessions, 1, "sessions deleted")
	if got.Requests < 2 { // of the creation and the message
		t.Fatalf("records deleted: %d", got.Requests)
	}
	got = f.deleteExpired(deleteAllExpired, 100)
	got.More = false
	equal(f, got, persistence.CleanupCounts{}, "deleted once all is gone")

	f.expectKeyPackages(f.find(bob), kept)
	f.expectSeqs(f.log(convo, alice), []int64{1, 3, 4}, "the log")
	equal(f, f.log(convo, alice).LastSeq, 4, "last seq")
	_, lives := f.liveSession(live.ID)
	equal(f, lives, true, "the live session is alive")
	releases, err := f.Store.ReleaseRequests(f.ctx, live.ID)
	f.ok(err, "read release requests")
	equal(f, len(releases), 1, "release requests of the live session")
	releases, err = f.Store.ReleaseRequests(f.ctx, over.ID)
	f.ok(err, "read release requests")
	equal(f, len(releases), 0, "release requests of the ended session")
}

// Welcomes that are never confirmed are deleted, too, if configured.
func deleteExpiredPendingWelcomes(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice)
	f.executeDirectAt(envAt(now().Add(-2*time.Hour)), convo, alice, conversation.AddMembers{DIDs: []string{bob, carol}, Welcome: []byte("old")})
	f.executeDirect(convo, alice, conversation.Leave{Target: carol})
	f.executeDirect(convo, alice, conversation.AddMembers{DIDs: []string{carol}, Welcome: []byte("new")})
	r := persistence.Retention{Requests: time.Hour, Welcomes: time.Hour, Sessions: time.Hour}
	equal(f, f.deleteExpired(r, 100).Welcomes, 0, "welcomes deleted without a limit")
	f.sameBytes(f.welcome(convo, bob).Data, []byte("old"), "bob's welcome")
	r.PendingWelcomes = time.Hour
	equal(f, f.deleteExpired(r, 100).Welcomes, 1, "welcomes deleted")
	_, err := f.Store.Welcome(f.ctx, convo, bob, "")
	f.failsWith(err, conversation.WelcomeNotFound, "bob's expired welcome")
	f.sameBytes(f.welcome(convo, carol).Data, []byte("new"), "carol's new welcome")
}

func deleteExpiredInBatches(t *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	for range 5 {
		f.executeDirectAt(expired(), convo, alice, send(0, "goes"))
	}
	got := f.deleteExpired(persistence.Retention{Requests: time.Hour}, 2)
	equal(f, got.Messages, 2, "messages deleted first")
	equal(f, got.More, true, "more to do")
	f.deleteExpired(persistence.Retention{Requests: time.Hour}, 2)
	got = f.deleteExpired(persistence.Retention{Requests: time.Hour}, 2)
	equal(f, got.Messages, 1, "messages deleted last")
	equal(f, got.More, false, "more to do")
	equal(f, f.executeDirect(convo, alice, send(0, "next")).Seq, 6, "next seq")
}

// Expired messages are included in the unread counts before they are deleted.
func deleteExpiredCountsMessagesFirst(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.appendAt(expired(), f.request(h.convo, alice, send(0, "goes")), f.request(h.convo, alice, send(0, "goes")))
	for range 2 {
		f.deleteExpired(deleteAllExpired, 100)
		f.updateUnread(h.convo)
	}
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 2}, "after the deletion")
	equal(f, len(f.log(h.convo, alice).Messages), 0, "messages")
	got := f.deleteExpired(deleteAllExpired, 100)
	equal(f, got.Messages, 0, "messages deleted at last")
}

func deleteExpiredUpdatesUnreadAfterCrash(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	dead, live := f.newClaimed(alice, bob), f.newClaimed(alice, bob)
	dead.execute(alice, send(0, "1"))
	live.execute(alice, send(0, "1"))
	f.ok(f.Store.EndSession(f.ctx, dead.session), "end the session")
	got := f.deleteExpired(persistence.Retention{Requests: time.Hour, Sessions: time.Hour}, 100)
	if got.UnreadUpdates < 1 {
		t.Fatalf("updated: %d", got.UnreadUpdates)
	}
	equal(f, f.claimOne(live.session, dead.convo).UnreadOutdated, false, "outdated after the update")
	f.expectUnread(dead.convo, map[string]int64{alice: 0, bob: 1}, "after the crash")
	f.expectUnread(live.convo, map[string]int64{alice: 0, bob: 1}, "with a live owner")
}

// A log from which rows were deleted can be read and continued, and is not reported as
// damaged.
func deleteExpiredLeavesLogsUsable(t *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	for i := range int64(3) {
		f.executeDirectAt(expired(), convo, alice, send(i, "goes"))
		f.executeDirectAt(envAt(now().Add(-2*time.Hour)), convo, alice, conversation.Commit{Commit: []byte("goes later")})
	}
	f.executeDirect(convo, alice, send(3, "stays"))
	f.executeDirect(convo, alice, conversation.Commit{Commit: []byte("stays")})
	got := f.deleteExpired(persistence.Retention{Requests: time.Hour}, 100)
	equal(f, got.Messages, 3, "messages deleted")
	f.expectNoDamage("after messages went")
	f.expectSeqs(f.log(convo, alice), []int64{2, 4, 6, 7, 8}, "the log")

	got = f.deleteExpired(persistence.Retention{Requests: time.Hour, Commits: time.Hour}, 100)
	equal(f, got.Commits, 3, "commits deleted")
	f.expectNoDamage("after commits went")
	f.expectSeqs(f.log(convo, alice), []int64{7, 8}, "the log")
	p := f.commits(persistence.CommitsQuery{Convo: convo, Caller: alice})
	f.expectEpochs(p, []int64{4}, "commits")
	h := f.claim(f.session().ID, convo)
	equal(f, h.state.Epoch, 4, "epoch")
	equal(f, h.execute(alice, send(4, "next")).Seq, 9, "next seq")
	f.expectNoDamage("at the end")
}

func (f *fixture) integrity(since time.Time) persistence.Integrity {
	f.t.Helper()
	got, err := f.Store.Integrity(f.ctx, since)
	f.ok(err, "check integrity")
	return got
}

// expectNoDamage ends the test if any conversation is damaged.
func (f *fixture) expectNoDamage(when string) {
	f.t.Helper()
	if got := f.integrity(time.Time{}); !got.Clean() {
		f.t.Fatalf("%s: damage is found: %+v", when, got)
	}
}
