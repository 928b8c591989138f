package storetest

import (
	"fmt"
	"math"
	"sync"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var unreadTests = []test{
	{name: "UnreadIsExactBeforeAndAfterUpdate", run: unreadIsExactBeforeAndAfterUpdate},
	{name: "UpdateUnreadIsIdempotent", run: updateUnreadIsIdempotent},
	{name: "UpdateUnreadOfSeveralConversations", run: updateUnreadOfSeveralConversations},
	{name: "ResetUnread", run: resetUnread},
	{name: "ResetUnreadBeforeUpdate", run: resetUnreadBeforeUpdate},
	{name: "ResetUnreadBelowUpdatedCount", run: resetUnreadBelowUpdatedCount},
	{name: "LateResetUnreadHasNoEffect", run: lateResetUnreadHasNoEffect},
	{name: "ResetUnreadBeyondLog", run: resetUnreadBeyondLog},
	{name: "ResetUnreadByFormerMember", run: resetUnreadByFormerMember},
	{name: "ConcurrentMarksHaveTheirOwnResults", run: concurrentMarksHaveTheirOwnResults},
	{name: "MessagesReportUnread", run: messagesReportUnread},
	{name: "MembersWithUnreadMessages", run: membersWithUnreadMessages},
}

// expectUnread fails the test unless the members have the given unread counts.
func (f *fixture) expectUnread(convo string, want map[string]int64, when string) {
	f.t.Helper()
	for did, n := range want {
		equal(f, f.unread(convo, did), n, when+": unread of "+did)
	}
}

func (f *fixture) resetUnread(convo, did string, seq int64) {
	f.t.Helper()
	_, err := f.Store.MarkRead(f.ctx, convo, did, seq)
	f.ok(err, "mark as read")
}

func (f *fixture) updateUnread(convos ...string) {
	f.t.Helper()
	f.ok(f.Store.UpdateUnread(f.ctx, convos), "update unread counts")
}

func unreadIsExactBeforeAndAfterUpdate(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	h := f.newClaimed(alice, bob)
	h.append(f.request(h.convo, alice, send(0, "1")), f.request(h.convo, bob, send(0, "2")))
	h.append(f.request(h.convo, alice, send(0, "3")), f.request(h.convo, alice, add(carol)))
	h.append(f.request(h.convo, carol, send(1, "5")), f.request(h.convo, alice, send(1, "6")))
	want := map[string]int64{alice: 2, bob: 4, carol: 1}
	f.expectUnread(h.convo, want, "before the update")
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, want, "after the update")
	h.execute(bob, send(1, "7"))
	f.expectUnread(h.convo, map[string]int64{alice: 3, bob: 4, carol: 2}, "with a new message")

	p, err := f.Store.Convos(f.ctx, persistence.ConvosQuery{Caller: carol, Limit: 10})
	f.ok(err, "list conversations")
	equal(f, len(p.Convos), 1, "conversations")
	equal(f, p.Convos[0].Unread, 2, "unread in the list")
}

func updateUnreadIsIdempotent(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.execute(alice, send(0, "1"))
	f.updateUnread(h.convo, h.convo)
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 1}, "after three updates")
	h.execute(alice, conversation.Commit{Commit: []byte("nothing to read")})
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 1}, "after a commit")
	h.execute(alice, send(1, "3"))
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 2}, "after another message")
}

func updateUnreadOfSeveralConversations(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	a, b := f.newClaimed(alice, bob), f.newClaimed(alice, bob)
	a.execute(alice, send(0, "1"))
	b.execute(bob, send(0, "1"))
	f.updateUnread(a.convo, newConvoID(), b.convo)
	f.updateUnread()
	equal(f, f.claimOne(a.session, a.convo).UnreadOutdated, false, "the first is outdated")
	equal(f, f.claimOne(b.session, b.convo).UnreadOutdated, false, "the second is outdated")
	f.expectUnread(a.convo, map[string]int64{alice: 0, bob: 1}, "in the first")
	f.expectUnread(b.convo, map[string]int64{alice: 1, bob: 0}, "in the second")
}

func resetUnread(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	h := f.newClaimed(alice, bob, carol)
	h.execute(alice, send(0, "1"))
	h.execute(alice, send(0, "2"))
	f.updateUnread(h.convo)
	f.resetUnread(h.convo, bob, 2)
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 0, carol: 2}, "after the reset")
	h.execute(alice, send(0, "3"))
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 1, carol: 3}, "with one more")
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 1, carol: 3}, "after the update")
}

// Messages can be marked as read before they are included in the counts.
func resetUnreadBeforeUpdate(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	h := f.newClaimed(alice, bob, carol)
	h.execute(alice, send(0, "1"))
	h.execute(bob, send(0, "2"))
	f.resetUnread(h.convo, bob, 2)
	h.execute(alice, send(0, "3"))
	h.execute(bob, send(0, "4"))
	h.execute(carol, send(0, "5"))
	f.resetUnread(h.convo, carol, 4)
	want := map[string]int64{alice: 3, bob: 2, carol: 0}
	f.expectUnread(h.convo, want, "before the update")
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, want, "after the update")
}

// A member may have read less than what the counts include.
func resetUnreadBelowUpdatedCount(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	for range 3 {
		h.execute(alice, send(0, "by alice"))
		h.execute(bob, send(0, "by bob"))
	}
	f.updateUnread(h.convo)
	f.resetUnread(h.convo, bob, 3)
	f.expectUnread(h.convo, map[string]int64{alice: 3, bob: 1}, "after a reset at 3 of 6")
	f.resetUnread(h.convo, bob, 6)
	f.expectUnread(h.convo, map[string]int64{alice: 3, bob: 0}, "after a reset at 6")
	h.execute(alice, send(0, "7"))
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, map[string]int64{alice: 3, bob: 1}, "after one more")
}

// Requests of one reader may arrive in any order. What was read stays read.
func lateResetUnreadHasNoEffect(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newWithMessages(4, alice, bob)
	f.resetUnread(h.convo, bob, 3)
	for _, when := range []string{"before the update", "after the update"} {
		f.resetUnread(h.convo, bob, 1)
		f.expectUnread(h.convo, map[string]int64{bob: 1}, when)
		f.updateUnread(h.convo)
	}
}

// Future messages cannot be marked as read.
func resetUnreadBeyondLog(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.execute(alice, send(0, "1"))
	f.resetUnread(h.convo, bob, 5)
	h.execute(alice, send(0, "2"))
	f.expectUnread(h.convo, map[string]int64{bob: 1}, "before the update")
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, map[string]int64{bob: 1}, "after the update")
}

func resetUnreadByFormerMember(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.execute(alice, send(0, "1"))
	h.execute(bob, conversation.Leave{})
	_, err := f.Store.MarkRead(f.ctx, h.convo, bob, 1)
	equal(f, conversation.CodeOf(err), conversation.NotMember, "the mark of a former member")
	h.execute(alice, add(bob))
	h.execute(alice, send(2, "4"))
	f.updateUnread(h.convo)
	f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 1}, "after bob came back")
}

func concurrentMarksHaveTheirOwnResults(t *testing.T, f *fixture) {
	alice, bob, carol, dave, erin := f.did("alice"), f.did("bob"), f.did("carol"), f.did("dave"), f.did("erin")
	h := f.newClaimed(alice, bob, carol, dave, erin)
	for _, sender := range []string{alice, bob, alice, alice} {
		h.execute(sender, send(0, "hello"))
	}
	f.resetUnread(h.convo, erin, 3)
	var wg sync.WaitGroup
	for _, want := range []struct {
		convo, did  string
		seq, marked int64
		code        conversation.Code
	}{
		{h.convo, alice, 1, 0, ""}, // only her own message
		{h.convo, bob, 3, 3, ""},
		{h.convo, carol, 3, 3, ""},
		{h.convo, dave, math.MaxInt64, 4, ""},
		{h.convo, erin, 2, 0, ""},
		{h.convo, f.did("stranger"), 4, 0, conversation.NotMember},
		{"00", bob, 4, 0, conversation.ConvoNotFound},
	} {
		wg.Go(func() {
			marked, err := f.Store.MarkRead(f.ctx, want.convo, want.did, want.seq)
			if marked != want.marked || conversation.CodeOf(err) != want.code || err != nil && want.code == "" {
				t.Errorf("mark %+v: got %d, %v", want, marked, err)
			}
		})
	}
	wg.Wait()
	f.expectUnread(h.convo, map[string]int64{alice: 1, bob: 1, carol: 1, dave: 0, erin: 1}, "after the marks")
}

func messagesReportUnread(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	unread := func(want bool, when string) {
		t.Helper()
		equal(f, f.log(h.convo, bob).Unread, want, "unread messages "+when)
	}
	unread(false, "when nothing was sent")
	h.execute(alice, send(0, "1"))
	unread(true, "before the update")
	f.updateUnread(h.convo)
	unread(true, "after the update")
	f.resetUnread(h.convo, bob, 1)
	unread(false, "after the reset")
	h.execute(alice, send(0, "2"))
	unread(true, "with a message after the reset")
}

func membersWithUnreadMessages(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	h := f.newClaimed(alice, bob, carol)
	for _, sender := range []string{alice, bob, carol, alice} {
		h.execute(sender, send(0, "hello"))
	}
	f.resetUnread(h.convo, carol, 2)
	for range 2 { // before and after the counts are updated
		for seq, want := range map[int64]map[string]int64{1: {bob: 3}, 3: {alice: 2, bob: 3}, 4: {alice: 2, bob: 3, carol: 1}} {
			counts, err := f.Store.Unread(f.ctx, []string{h.convo}, []int64{seq})
			f.ok(err, "read unread counts")
			got := map[string]int64{}
			for _, c := range counts {
				got[c.DID] = c.Count
			}
			equal(f, fmt.Sprint(got), fmt.Sprint(want), fmt.Sprint("members with unread messages up to ", seq))
		}
		f.ok(f.Store.UpdateUnread(f.ctx, []string{h.convo}), "update unread counts")
	}
}
