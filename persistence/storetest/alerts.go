package storetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var alertTests = []test{
	{name: "MuteStopsNotifications", run: muteStopsNotifications},
	{name: "MentionsPassAMute", run: mentionsPassAMute},
	{name: "SuccessorsInheritMute", run: successorsInheritMute},
	{name: "InviteesAreNotifiedTwiceAtMost", run: inviteesAreNotifiedTwiceAtMost},
	{name: "InviteesWhoAreNotNotified", run: inviteesWhoAreNotNotified},
	{name: "FellowMembersNotifyOfEachMessage", run: fellowMembersNotifyOfEachMessage},
	{name: "CreatorsAreNotifiedOfRequests", ownStore: true, run: creatorsAreNotifiedOfRequests},
	{name: "RecentInvitations", ownStore: true, run: recentInvitations},
	{name: "Badges", run: badges},
	{name: "Settled", run: settled},
}

func (f *fixture) mute(convo, did string, muted bool) {
	f.t.Helper()
	mode := persistence.Unmuted
	if muted {
		mode = persistence.Muted
	}
	f.ok(f.Store.Mute(f.ctx, convo, did, mode), "mute")
}

// expectMuted checks a member who has an unread message.
func (f *fixture) expectMuted(convo, did string, want bool) {
	f.t.Helper()
	equal(f, f.viewOf(convo, did).Muted, want, "muted")
	unread, err := f.Store.Unread(f.ctx, []string{convo}, []int64{100})
	f.ok(err, "read unread counts")
	equal(f, slices.ContainsFunc(unread, func(u persistence.UnreadCount) bool { return u.DID == did }), !want, "notified")
}

func muteStopsNotifications(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob, carol)
	f.ok(f.Store.Accept(f.ctx, convo, bob), "accept")
	f.ok(f.Store.Accept(f.ctx, convo, carol), "accept")
	f.executeDirect(convo, alice, send(0, "hello"))
	for _, muted := range []bool{true, false, true} {
		f.mute(convo, bob, muted)
		f.expectMuted(convo, bob, muted)
		f.expectMuted(convo, carol, false)
	}
	equal(f, f.unread(convo, bob), 1, "the unread count of a muted conversation")

	f.executeDirect(convo, bob, conversation.Leave{})
	f.failsWith(f.Store.Mute(f.ctx, convo, bob, persistence.Unmuted), conversation.NotMember, "unmute as a former member")
	f.failsWith(f.Store.Mute(f.ctx, newConvoID(), bob, persistence.Muted), conversation.ConvoNotFound, "mute nothing")
	f.executeDirect(convo, alice, add(bob))
	equal(f, f.viewOf(convo, bob).Muted, true, "muted after another invitation")
}

func successorsInheritMute(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.mustInvite(alice, bob)
	f.ok(f.Store.Accept(f.ctx, convo, bob), "accept")
	replace := func() {
		successor := f.mustInvite(alice)
		f.executeDirect(convo, alice, conversation.Replace{NewConvo: successor})
		convo = successor
		f.executeDirect(convo, alice, add(bob))
		f.executeDirect(convo, alice, send(1, "hello"))
	}
	for _, muted := range []bool{true, false} {
		f.mute(convo, bob, muted)
		for range 2 {
			replace()
			f.expectMuted(convo, bob, muted)
			f.expectInvitees(convo, time.Time{}, now().Add(time.Hour))
		}
	}
}

// expectInvitees compares invitees in the form "DID seq unread".
func (f *fixture) expectInvitees(convo string, since, until time.Time, want ...string) {
	f.t.Helper()
	found, err := f.Store.Invitees(f.ctx, []persistence.Window{{Convo: newConvoID(), Since: since, Until: until}, {Convo: convo, Since: since, Until: until}})
	f.ok(err, "read invitees")
	var got []string
	for _, i := range found {
		equal(f, i.Convo, convo, "conversation")
		text := fmt.Sprint(i.DID, " ", i.Seq, i.Unread)
		if i.Request {
			text += " requests"
		}
		got = append(got, text)
	}
	slices.Sort(got)
	equal(f, strings.Join(got, ", "), strings.Join(want, ", "), "invitees")
}

func inviteesAreNotifiedTwiceAtMost(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	start := now().Add(-time.Minute)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	convo := f.convoAt(at(0), alice, bob)
	f.expectInvitees(convo, at(0), at(0), bob+" 0 0")
	f.expectInvitees(convo, at(-9), at(-1))

	silent := send(0, "silent")
	silent.Silent = true
	f.executeDirectAt(envAt(at(1)), convo, alice, silent)
	f.executeDirectAt(envAt(at(2)), convo, alice, send(0, "first"))
	f.executeDirectAt(envAt(at(3)), convo, alice, send(0, "second"))
	f.expectInvitees(convo, at(1), at(1))
	f.expectInvitees(convo, at(2), at(2), bob+" 2 2")
	f.expectInvitees(convo, at(0), at(3), bob+" 2 2")
	f.expectInvitees(convo, at(3), at(9))

	f.deleteMessages(convo, alice, 2)
	f.expectInvitees(convo, at(1), at(9))
	f.expectInvitees(convo, at(0), at(9), bob+" 0 1")
}

func inviteesWhoAreNotNotified(_ *testing.T, f *fixture) {
	alice, bob, accepts, answers := f.did("alice"), f.did("bob"), f.did("accepts"), f.did("answers")
	blocks, mutes, leaves := f.did("blocks"), f.did("mutes"), f.did("leaves")
	f.block(blocks, alice)
	convo := f.convo(alice, bob, accepts, answers, blocks, mutes, leaves)
	f.ok(f.Store.Accept(f.ctx, convo, accepts), "accept")
	f.mute(convo, mutes, true)
	f.executeDirect(convo, answers, send(0, "hello"))
	f.executeDirect(convo, leaves, conversation.Leave{})
	f.expectInvitees(convo, now().Add(-time.Hour), now().Add(time.Hour), bob+" 1 1")
}

func fellowMembersNotifyOfEachMessage(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	start := now().Add(-time.Minute)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	direct, group := newConvoID(), f.convoAt(at(0), alice, bob)
	_, _, err := f.Store.Create(f.ctx, f.createRequest(direct, conversation.CreateConvo{Creator: alice, InitialMembers: []string{bob}, DirectWith: bob}, envAt(at(0))))
	f.ok(err, "create a direct conversation")
	for i := 1; i <= 4; i++ {
		message := send(0, "text")
		message.Silent = i == 4
		f.executeDirectAt(envAt(at(i)), direct, alice, message)
		f.executeDirectAt(envAt(at(i)), group, alice, message)
	}
	expectEach := func(each bool) {
		f.t.Helper()
		if each {
			f.expectInvitees(direct, at(2), at(2), bob+" 2 3")
			f.expectInvitees(direct, at(0), at(9), bob+" 3 3")
		} else {
			f.expectInvitees(direct, at(2), at(9))
		}
		f.expectInvitees(direct, at(4), at(9))
		f.expectInvitees(group, at(2), at(9))
	}
	club := f.convo(carol, alice, bob)
	f.ok(f.Store.Accept(f.ctx, club, bob), "accept")
	expectEach(false)
	f.ok(f.Store.Accept(f.ctx, club, alice), "accept")
	expectEach(true)

	f.mute(direct, bob, true)
	expectEach(false)
	f.mute(direct, bob, false)
	f.block(bob, alice)
	expectEach(false)
	_, err = f.Store.Unblock(f.ctx, bob, alice)
	f.ok(err, "unblock")

	successor := f.convo(carol)
	f.executeDirect(club, carol, conversation.Replace{NewConvo: successor})
	expectEach(false)
	f.executeDirect(successor, carol, add(alice, bob))
	expectEach(true)
	f.executeDirect(successor, alice, conversation.Leave{})
	expectEach(false)
}

func creatorsAreNotifiedOfRequests(_ *testing.T, f *fixture) {
	alice, bob, carol, blocked := f.did("alice"), f.did("bob"), f.did("carol"), f.did("blocked")
	start := now().Add(-time.Minute)
	at := func(seconds int) time.Time { return start.Add(time.Duration(seconds) * time.Second) }
	convo := f.convo(alice)
	f.mute(convo, alice, true)
	f.block(alice, blocked)
	first, second := f.putLink(alice, convo, "a"), f.putLink(alice, convo, "b")
	for i, account := range []string{bob, carol, blocked} {
		for _, l := range []persistence.Link{first, second} {
			_, err := f.tryAsk(l, account, at(i))
			f.ok(err, "ask to join")
		}
	}
	f.expectInvitees(convo, at(1), at(1), alice+" 0 2 requests")
	f.expectInvitees(convo, at(2), at(9))
	recent, err := f.Store.RecentInvitations(f.ctx, at(0), 10)
	f.ok(err, "read recent invitations")
	equal(f, len(recent) == 1 && recent[0].Convo == convo && recent[0].Until.Equal(at(2)), true, "another node finds the requests")

	f.letIn(convo, alice, carol)
	f.expectInvitees(convo, at(1), at(1))
	f.expectInvitees(convo, at(0), at(9), alice+" 0 1 requests")
}

func recentInvitations(_ *testing.T, f *fixture) {
	alice, bob, since := f.did("alice"), f.did("bob"), now().Add(-time.Minute)
	f.convoAt(since.Add(-time.Second), alice, bob)
	f.ok(f.Store.Accept(f.ctx, f.convo(alice, bob), bob), "accept")
	open := f.convoAt(since.Add(time.Second), alice, bob, f.did("carol"))
	found, err := f.Store.RecentInvitations(f.ctx, since, 10)
	f.ok(err, "read recent invitations")
	equal(f, len(found), 1, "conversations")
	equal(f, found[0].Convo, open, "conversation")
	f.sameTime(found[0].Since.UTC(), since, "since")
	f.sameTime(found[0].Until.UTC(), since.Add(time.Second), "until")
}

func badges(_ *testing.T, f *fixture) {
	alice, bob, spammer := f.did("alice"), f.did("bob"), f.did("spammer")
	expect := func(want int64, when string) {
		f.t.Helper()
		found, err := f.Store.Badges(f.ctx, []string{bob, f.did("nobody")})
		f.ok(err, "read badges")
		found[0].Convos = nil
		equal(f, fmt.Sprint(found), fmt.Sprint([]persistence.Badge{{DID: bob, Total: want}, {DID: f.did("nobody")}}), "badges "+when)
	}
	first, second, spam := f.convo(alice, bob), f.convo(alice, bob), f.convo(spammer, bob)
	for range 3 {
		f.executeDirect(first, alice, send(0, "hello"))
		f.executeDirect(second, alice, send(0, "hello"))
		f.executeDirect(spam, spammer, send(0, "hello"))
	}
	expect(3, "with three invitations")
	f.block(bob, spammer)
	expect(2, "after a block")
	f.ok(f.Store.Accept(f.ctx, first, bob), "accept")
	f.ok(f.Store.Accept(f.ctx, second, bob), "accept")
	expect(6, "after accepting")
	f.resetUnread(first, bob, 1)
	expect(5, "after reading")
	f.mute(second, bob, true)
	expect(2, "after muting")
	f.executeDirect(first, bob, conversation.Leave{})
	expect(0, "after leaving")
}

func settled(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	expect := func(convo string, want bool, when string) {
		f.t.Helper()
		recipients := []persistence.Recipient{{DID: f.did("nobody"), Convo: convo}, {DID: bob, Convo: convo}}
		found, err := f.Store.Settled(f.ctx, recipients)
		f.ok(err, "read settled notifications")
		if !want {
			recipients = recipients[:1]
		}
		equal(f, fmt.Sprint(found), fmt.Sprint(recipients), "settled "+when)
	}
	chat, spam := f.convo(alice, bob), f.convo(f.did("spammer"), bob)
	expect(spam, false, "with an invitation")
	f.block(bob, f.did("spammer"))
	expect(spam, true, "after a block")
	f.ok(f.Store.Accept(f.ctx, chat, bob), "accept")
	expect(chat, true, "after accepting")
	f.executeDirect(chat, alice, send(0, "hello"))
	expect(chat, false, "with a message")
	f.mute(chat, bob, true)
	expect(chat, true, "after muting")
	f.mute(chat, bob, false)
	expect(chat, false, "after unmuting")
	f.resetUnread(chat, bob, 1)
	expect(chat, true, "after reading")
	f.executeDirect(chat, alice, send(0, "hello"))
	f.executeDirect(chat, bob, conversation.Leave{})
	expect(chat, true, "after leaving")
}
