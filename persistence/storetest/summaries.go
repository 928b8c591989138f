package storetest

import (
	"fmt"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var summaryTests = []test{
	{name: "ASummaryShowsEachList", ownStore: true, run: aSummaryShowsEachList},
	{name: "NotificationsBecomeOutdated", run: notificationsBecomeOutdated},
}

func aSummaryShowsEachList(_ *testing.T, f *fixture) {
	alice, bob := f.accountWithDevices("alice", "phone"), f.did("bob")
	var want persistence.DeviceSummary
	expect := func(did, after string) {
		f.t.Helper()
		got, err := f.Store.DeviceSummary(f.ctx, did, "phone")
		f.ok(err, "read the summary")
		equal(f, fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want), "the summary after "+after)
	}
	expect(alice, "nothing")
	f.ask(f.putLink(alice, f.convo(alice), "key"), bob)
	want.Links = true
	expect(alice, "a link")
	expect(bob, "a request to join")
	f.requestHistory(alice, "phone", "id", time.Hour)
	want.HistoryRequests = true
	expect(alice, "a history request")
	f.block(alice, f.did("carol"))
	want.Blocks = true
	expect(alice, "a block")
	f.ok(f.Store.PutBackup(f.ctx, alice, newBackup("a", 1)), "store a backup")
	want.Backups = true
	expect(alice, "a backup")
	convo := f.invite(bob, alice, f.publishFor(alice, "phone", "package")...)
	want.Welcomes = true
	expect(alice, "an invitation")
	f.executeDirect(convo, bob, conversation.Leave{Target: alice})
	past, err := f.Store.AllPendingWelcomes(f.ctx, alice, "phone", "", 1)
	f.ok(err, "list welcomes")
	want.Welcomes = len(past) > 0
	expect(alice, "a removal")
	want.Push = f.subscription(alice, "phone", "endpoint")
	want.Push.MaxSize = 2048
	f.ok(f.subscribe(want.Push), "subscribe")
	want.PushKey, want.Push.DID, want.Push.Device = want.Push.ServerKey, "", ""
	expect(alice, "a subscription")
	f.ok(f.Store.EndPushSubscription(f.ctx, alice, "phone", "endpoint"), "end the subscription")
	want.Push, want.EndedPush = persistence.PushSubscription{}, persistence.EndpointHash("endpoint")
	expect(alice, "its end")
}

func notificationsBecomeOutdated(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	var shown []persistence.Shown
	var want []bool
	show := func(convo string, seq int64, outdated bool) string {
		shown, want = append(shown, persistence.Shown{Convo: convo, Seq: seq}), append(want, outdated)
		return convo
	}
	unread := func() string {
		convo := f.mustInvite(alice, bob)
		f.ok(f.Store.Accept(f.ctx, convo, bob), "accept")
		f.executeDirect(convo, alice, send(0, "first"))
		f.executeDirect(convo, alice, send(0, "second"))
		return convo
	}
	show(show(unread(), 1, false), 0, true)
	f.deleteMessages(show(show(unread(), 2, false), 1, true), alice, 1)
	f.ok(f.Store.Mute(f.ctx, show(unread(), 1, true), bob, persistence.Muted), "mute")
	f.executeDirect(show(unread(), 1, true), bob, conversation.Leave{})
	_, err := f.Store.MarkRead(f.ctx, show(unread(), 1, true), bob, 2)
	f.ok(err, "mark as read")
	show(f.mustInvite(alice, bob), 0, false)
	show(f.mustInvite(carol, bob), 0, true)
	f.block(bob, carol)
	f.executeDirect(show(f.convo(alice), 1, true), alice, send(0, "not for bob"))
	show(newConvoID(), 1, true)

	got, err := f.Store.Outdated(f.ctx, bob, shown)
	f.ok(err, "check the notifications")
	equal(f, fmt.Sprint(got), fmt.Sprint(want), "outdated")
	for i, n := range shown { // a store may read the usual ones in another way
		got, err = f.Store.Outdated(f.ctx, bob, shown[i:i+1])
		f.ok(err, "check one notification")
		equal(f, got[0], want[i], fmt.Sprint("notification ", i, " is outdated"))
		f.expectSameWithoutMembers(n.Convo, bob)
	}
}

func (f *fixture) expectSameWithoutMembers(convo, caller string) {
	f.t.Helper()
	full, err := f.Store.Convos(f.ctx, persistence.ConvosQuery{Caller: caller, Convo: convo})
	f.ok(err, "read a conversation")
	short, err := f.Store.Convos(f.ctx, persistence.ConvosQuery{Caller: caller, Convo: convo, NoMembers: true})
	f.ok(err, "read it without members")
	for i := range full.Convos {
		full.Convos[i].Members, full.Convos[i].RosterState = nil, ""
	}
	equal(f, fmt.Sprintf("%+v", short), fmt.Sprintf("%+v", full), "the conversation without members")
}
