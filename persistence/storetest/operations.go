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
		h, owned, err := f.Store.Owner(f.ctx, convo)
		f.ok(err, "find the owner "+when)
		equal(f, h, persistence.Owner{}, "owner "+when)
		equal(f, owned, false, "owned "+when)
	}
	noOwner("before a claim")
	first, second := f.session(), f.session()
	claim := f.claim(first.ID, convo)
	h, owned, err := f.Store.Owner(f.ctx, convo)
	f.ok(err, "find the owner")
	equal(f, owned, true, "owned")
	equal(f, h, persistence.Owner{Session: first.ID, Node: first.Node, Address: first.Address, Fence: claim.fence}, "owner")
	f.ok(f.Store.Release(f.ctx, first.ID, []persistence.Claim{{Convo: convo, Fence: claim.fence}}), "release")
	noOwner("after the release")
	f.claim(second.ID, convo)
	f.ok(f.Store.EndSession(f.ctx, second.ID), "end the session")
	noOwner("after its session has ended")

	_, _, err = f.Store.Owner(f.ctx, newConvoID())
	f.failsWith(err, conversation.ConvoNotFound, "owner of a missing conversation")
}

func pingAndStats(t *testing.T, f *fixture) {
	f.ok(f.Store.Ping(f.ctx), "ping")
	if s := f.Store.Stats(); s.Max <= 0 || s.Active+s.Idle > s.Max {
		t.Fatalf("stats: got %+v, want Max > 0 and Active+Idle <= Max", s)
	}
	equal(f, f.Store.Backlog(), 0, "the backlog while few calls wait")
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
		t.Fatalf("append: got error %v, want Canceled or ErrUnavailable", err)
	}
	_, err = f.Store.Epoch(ctx, h.convo, alice)
	if !errors.Is(err, context.Canceled) && !errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("epoch: got error %v, want Canceled or ErrUnavailable", err)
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
			_, _, err := f.Store.Create(f.ctx, f.createRequest(newConvoID(), conversation.CreateConvo{Creator: alice}, env()))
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
		f.errorIs(call(), persistence.ErrUnavailable, name)
	}
}
