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

var tailTests = []test{
	{name: "ATailHasWhatItsMessageNeeds", run: aTailHasWhatItsMessageNeeds},
	{name: "ABadgeListsItsConversations", run: aBadgeListsItsConversations},
	{name: "DeletionsAreRetractedOnce", run: deletionsAreRetractedOnce},
	{name: "FormerMembersGetRetractions", run: formerMembersGetRetractions},
}

// acceptedConvo returns a conversation that all of its members have accepted.
func (f *fixture) acceptedConvo(creator string, others ...string) string {
	f.t.Helper()
	convo := f.convo(creator, others...)
	for _, did := range others {
		f.ok(f.Store.Accept(f.ctx, convo, did), "accept")
	}
	return convo
}

func aTailHasWhatItsMessageNeeds(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.acceptedConvo(alice, bob)
	var epoch int64
	store := func(did string, c conversation.Send) int64 {
		c.Epoch = epoch
		return f.executeDirect(convo, did, c).Seq
	}
	commit := func() int64 {
		c := conversation.Commit{Commit: mlsMessage(convo, epoch, conversation.ContentCommit)}
		epoch++
		return f.executeDirect(convo, alice, c).Seq
	}
	commit()
	want := []int64{commit()}
	large := store(alice, send(0, strings.Repeat("x", persistence.TailBytes+1)))
	want = append(want, store(bob, conversation.Send{Ciphertext: mlsMessage(convo, epoch, conversation.ContentProposal)}), commit())
	store(alice, silent("an earlier receipt"))
	message := store(alice, send(0, "message"))
	receipt := store(bob, silent("a later receipt"))
	store(alice, send(0, "a later message"))
	deleted := store(alice, silent("a deleted edit"))
	f.deleteMessages(convo, alice, deleted)
	want = append(want, message, commit(), store(alice, silent("an edit")))
	f.putNotice(convo, conversation.NoticeTimer, alice, "timer")

	tails, err := f.Store.Tails(f.ctx, []persistence.Shown{
		{Convo: convo, Seq: receipt}, {Convo: convo, Seq: message}, {Convo: convo, Seq: deleted}, {Convo: newConvoID(), Seq: 1}, {Convo: convo, Seq: large},
	})
	f.ok(err, "read tails")
	equal(f, len(tails[0].Entries)+len(tails[2].Entries)+len(tails[3].Entries), 0, "entries without a message that notifies")
	equal(f, tails[1].TimerAt.Equal(f.viewOf(convo, bob).TimerAt) && !tails[1].TimerAt.IsZero(), true, "the tail has the time of the timer")
	log := f.messages(persistence.MessagesQuery{Convo: convo, Caller: bob}).Messages
	log = slices.DeleteFunc(log, func(m persistence.Message) bool { return !slices.Contains(want, m.Seq) })
	describe := func(entries []persistence.Message) (out []string) {
		for _, m := range entries {
			out = append(out, fmt.Sprintf("%d %s %d %s %d %q", m.Seq, m.Kind, m.Epoch, m.Sender, m.CreatedAt.UnixMicro(), m.Ciphertext))
		}
		return out
	}
	equal(f, fmt.Sprint(describe(tails[1].Entries)), fmt.Sprint(describe(log)), "the entries")
	i := slices.IndexFunc(tails[4].Entries, func(m persistence.Message) bool { return m.Seq == large })
	equal(f, i >= 0 && tails[4].Entries[i].Ciphertext == nil, true, "a large message has no ciphertext")
}

func aBadgeListsItsConversations(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	unread := func() string {
		convo := f.acceptedConvo(alice, bob)
		f.executeDirect(convo, alice, send(0, "first"))
		f.executeDirect(convo, alice, send(0, "second"))
		return convo
	}
	mentions := unread()
	f.ok(f.Store.Mute(f.ctx, mentions, bob, persistence.MutedExceptMentions), "mute except for mentions")
	f.mute(unread(), bob, true)
	f.resetUnread(unread(), bob, 2)
	f.executeDirect(unread(), bob, conversation.Leave{})
	late := f.convo(alice)
	before := f.executeDirect(late, alice, send(0, "before"))
	f.executeDirect(late, alice, add(bob))
	want := []persistence.Waiting{
		{Convo: unread(), Count: 2}, {Convo: mentions, Count: 2, OnlyMentions: true}, {Convo: late, Count: 1, Invited: true, JoinedSeq: before.Seq + 1},
	}
	found, err := f.Store.Badges(f.ctx, []string{bob})
	f.ok(err, "read the badge")
	for _, list := range [][]persistence.Waiting{want, found[0].Convos} {
		slices.SortFunc(list, func(a, b persistence.Waiting) int { return strings.Compare(a.Convo, b.Convo) })
	}
	equal(f, fmt.Sprintf("%+v", found), fmt.Sprintf("%+v", []persistence.Badge{{DID: bob, Total: 3, Convos: want}}), "the badge")
}

func deletionsAreRetractedOnce(_ *testing.T, f *fixture) {
	alice, bob, reader, muted, invitee := f.did("alice"), f.did("bob"), f.did("reader"), f.did("muted"), f.did("invitee")
	mentioned, unmentioned := f.did("mentioned"), f.did("unmentioned")
	convo := f.convo(alice, bob, reader, muted, invitee, mentioned, unmentioned)
	for _, did := range []string{bob, reader, muted, mentioned, unmentioned} {
		f.ok(f.Store.Accept(f.ctx, convo, did), "accept")
	}
	f.mute(convo, muted, true)
	for _, did := range []string{mentioned, unmentioned} {
		f.ok(f.Store.Mute(f.ctx, convo, did, persistence.MutedExceptMentions), "mute except for mentions")
	}
	post := func(c conversation.Send) int64 {
		seq := f.executeDirect(convo, alice, c).Seq
		f.resetUnread(convo, reader, seq)
		return seq
	}
	remove := func(seq int64, retract bool, mentions ...string) {
		f.ok(f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: convo, Caller: alice, Seqs: []int64{seq}, Retract: retract, Mentioned: mentions}), "delete")
	}
	expect := func(age time.Duration, when string, want ...string) {
		f.t.Helper()
		dids, err := f.Store.TakeRetractions(f.ctx, convo, age)
		f.ok(err, "take retractions")
		equal(f, fmt.Sprint(slices.Sorted(slices.Values(dids))), fmt.Sprint(slices.Sorted(slices.Values(want))), "retractions "+when)
	}
	remove(post(send(0, "without Web Push")), false)
	remove(post(silent("reaction")), true)
	expect(0, "without a notification")
	remove(post(send(0, "first")), true)
	remove(post(send(0, "second")), true, mentioned, muted)
	expect(time.Hour, "right after a deletion")
	expect(0, "after a pause", bob, reader, mentioned)
	expect(0, "a second time")

	edited := post(send(0, "edited"))
	f.ok(f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: convo, Caller: alice, Seqs: []int64{edited}, Retract: true, Edited: true}), "edit")
	expect(0, "after an edit", bob, reader)
	remove(edited, true)
	expect(0, "of a message that the edit has kept", bob, reader)

	before := post(send(0, "before the mute"))
	f.mute(convo, bob, true)
	remove(before, true)
	expect(0, "of a message from before a mute", bob, reader)
}

func formerMembersGetRetractions(_ *testing.T, f *fixture) {
	alice, before, after, longAgo, blocker := f.did("alice"), f.did("before"), f.did("after"), f.did("longago"), f.did("blocker")
	absent, invitee := f.did("absent"), f.did("invitee")
	convo := f.convo(alice, before, after, longAgo, blocker, absent, invitee)
	for _, did := range []string{before, after, longAgo, blocker, absent} {
		f.ok(f.Store.Accept(f.ctx, convo, did), "accept")
	}
	f.executeDirect(convo, absent, conversation.Leave{})
	seq := f.executeDirect(convo, alice, send(1, "secret")).Seq
	past := env()
	past.Now = past.Now.Add(-persistence.RetractAfterLeaving - time.Minute)
	f.executeDirectAt(past, convo, longAgo, conversation.Leave{})
	for _, did := range []string{before, blocker, invitee} {
		f.executeDirect(convo, did, conversation.Leave{})
	}
	f.block(blocker, alice)
	f.ok(f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: convo, Caller: alice, Seqs: []int64{seq}, Retract: true}), "delete")
	f.executeDirect(convo, after, conversation.Leave{})

	dids, err := f.Store.TakeRetractions(f.ctx, convo, 0)
	f.ok(err, "take retractions")
	equal(f, fmt.Sprint(slices.Sorted(slices.Values(dids))), fmt.Sprint(slices.Sorted(slices.Values([]string{before, after}))), "retractions")
}
