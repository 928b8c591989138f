package storetest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var deletionTests = []test{
	{name: "SilentMessagesAreNoActivity", run: silentMessagesAreNoActivity},
	{name: "DeletedMessagesBecomeTombstones", run: deletedMessagesBecomeTombstones},
	{name: "DeletionIsRefusedAsAWhole", run: deletionIsRefusedAsAWhole},
	{name: "DeletionOfAnAuthor", run: deletionOfAnAuthor},
	{name: "RetryFindsMessageWithOptions", run: retryFindsMessageWithOptions},
	{name: "DisappearingMessages", ownStore: true, run: disappearingMessages},
	{name: "MessagesDisappearInSeveralConversations", ownStore: true, run: messagesDisappearInSeveralConversations},
	{name: "DeletionFindsReadPositions", run: deletionFindsReadPositions},
	{name: "UnreadIsExactWithDeletions", ownStore: true, run: unreadIsExactWithDeletions},
}

func silent(text string) conversation.Send {
	return conversation.Send{Ciphertext: []byte(text), Silent: true}
}

func disappearing(text string, seconds int64) conversation.Send {
	return conversation.Send{Ciphertext: []byte(text), ExpiresIn: seconds}
}

func (f *fixture) deleteMessages(convo, caller string, seqs ...int64) {
	f.t.Helper()
	f.ok(f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: convo, Caller: caller, Seqs: seqs}), "delete messages")
}

// expectLog compares the log, in which a tombstone is a dash followed by its ciphertext.
func (f *fixture) expectLog(convo, caller string, tombstones bool, want string) {
	f.t.Helper()
	var got []string
	for _, m := range f.messages(persistence.MessagesQuery{Convo: convo, Caller: caller, Tombstones: tombstones}).Messages {
		text := string(m.Ciphertext)
		if m.Deleted {
			text = "-" + text
		}
		got = append(got, text)
	}
	equal(f, fmt.Sprint(got), want, "log")
}

func (f *fixture) expectLatest(convo string, seq int64, want ...int64) {
	f.t.Helper()
	found, err := f.Store.LatestMessages(f.ctx, []string{newConvoID(), convo}, []int64{1, seq})
	f.ok(err, "read latest messages")
	var got []int64
	for _, m := range found[1] {
		got = append(got, m.Seq)
	}
	equal(f, fmt.Sprint(len(found[0]), got), fmt.Sprint(0, want), "latest messages")
}

func (f *fixture) cleanUpAll() {
	f.t.Helper()
	for more := true; more; {
		counts, err := f.Store.DeleteExpired(f.ctx, persistence.Retention{Requests: time.Hour, Sessions: time.Hour}, 2)
		f.ok(err, "delete expired rows")
		more = counts.More
	}
}

func silentMessagesAreNoActivity(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	loud := h.execute(alice, send(0, "loud"))
	newer := f.convoAt(now().Add(time.Second), alice, bob)
	quiet := h.appendAt(envAt(now().Add(time.Minute)), f.request(h.convo, bob, silent("quiet")))
	for range 2 {
		f.expectUnread(h.convo, map[string]int64{alice: 0, bob: 1}, "after a silent message")
		v := f.viewOf(h.convo, bob)
		equal(f, v.Invited, false, "the sender of a silent message is only invited")
		f.sameTime(v.LastMessageAt, loud.At, "last message")
		f.sameTime(v.LastEntryAt, quiet.At, "last entry")
		f.updateUnread(h.convo)
	}
	page, err := f.Store.Convos(f.ctx, persistence.ConvosQuery{Caller: alice, Limit: 10})
	f.ok(err, "list conversations")
	equal(f, page.Convos[0].ID, newer, "the most recently active conversation")
	log := f.log(h.convo, alice).Messages
	equal(f, fmt.Sprint(log[0].Silent, log[1].Silent), "false true", "silent")
	f.expectLatest(h.convo, 2, 1)

	last := h.execute(alice, send(0, "loud again"))
	f.sameTime(f.viewOf(h.convo, bob).LastEntryAt, last.At, "last entry after a loud message")
}

func deletedMessagesBecomeTombstones(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.execute(bob, send(0, "a"))
	h.execute(alice, send(0, "b"))
	deleted := h.execute(alice, conversation.Send{Ciphertext: []byte("c"), EmbedURI: "at://secret"})
	for range 2 {
		f.deleteMessages(h.convo, alice, 3, 99)
	}
	h.execute(alice, send(0, "d")) // the claim is still valid
	f.expectLog(h.convo, bob, false, "[a b d]")
	f.expectLog(h.convo, bob, true, "[a b - d]")
	f.expectUnread(h.convo, map[string]int64{alice: 1, bob: 2}, "after the deletion")
	f.expectLatest(h.convo, 4, 4)
	f.expectLatest(h.convo, 3, 2, 1)

	page := f.messages(persistence.MessagesQuery{Convo: h.convo, Caller: bob, SinceSeq: new(int64(2)), Limit: 1, Tombstones: true})
	m := page.Messages[0]
	equal(f, fmt.Sprint(m.Seq, m.Sender, m.EmbedURI, page.More), fmt.Sprint(int64(3), alice, "", true), "page with a tombstone")
	f.sameTime(m.CreatedAt, deleted.At, "time of the tombstone")
	equal(f, fmt.Sprint(seqs(f.messages(persistence.MessagesQuery{Convo: h.convo, Caller: bob, SinceID: m.ID}).Messages)), "[4]", "page after a tombstone")
}

func deletionIsRefusedAsAWhole(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	f.executeDirect(convo, alice, send(0, "a"))
	f.executeDirect(convo, bob, send(0, "b"))
	f.executeDirect(convo, bob, conversation.Commit{Commit: []byte("commit")})
	try := func(convo, caller string, admin bool, seqs ...int64) error {
		return f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: convo, Caller: caller, Seqs: seqs, Admin: admin})
	}
	f.errorIs(try(convo, bob, false, 2, 1), conversation.ErrNotAuthor, "another member's message")
	f.errorIs(try(convo, bob, true, 2, 3), conversation.ErrNotDeletable, "a commit")
	f.failsWith(try(convo, f.did("eve"), true, 1), conversation.NotMember, "as a stranger")
	f.failsWith(try(newConvoID(), bob, false, 1), conversation.ConvoNotFound, "in an unknown conversation")
	f.expectLog(convo, bob, true, "[a b commit]")
	f.ok(try(convo, alice, true, 1, 2), "as an admin")
	f.expectLog(convo, bob, true, "[- - commit]")
}

func deletionOfAnAuthor(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	h.execute(bob, send(0, "before the range"))
	h.execute(bob, send(0, "spam"))
	h.execute(alice, send(0, "other"))
	h.execute(bob, conversation.Send{Ciphertext: mlsMessage(h.convo, 0, conversation.ContentProposal)})
	h.execute(bob, silent("reaction"))
	later := h.appendAt(envAt(now().Add(time.Minute)), f.request(h.convo, bob, send(0, "later")))
	d := persistence.Deletion{Convo: h.convo, Caller: alice, Sent: persistence.SentRange{Convo: h.convo, Sender: bob, From: 2, To: 99}, Before: later.At}
	f.errorIs(f.Store.DeleteMessages(f.ctx, d), conversation.ErrNotAuthor, "as a member")
	d.Admin = true
	f.ok(f.Store.DeleteMessages(f.ctx, d), "as an admin")
	equal(f, fmt.Sprint(seqs(f.log(h.convo, alice).Messages)), "[1 3 4 6]", "remaining entries")
	f.expectUnread(h.convo, map[string]int64{alice: 3}, "after the deletion")
}

func retryFindsMessageWithOptions(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	execute := func(key string, c conversation.Send) (conversation.Result, error) {
		r := &conversation.Request{ID: conversation.KeyedID(convo, alice, key, now()), Convo: convo, Caller: alice, Key: key, Command: c}
		return f.Store.ExecuteDirect(f.ctx, r, env())
	}
	for i, c := range []conversation.Send{send(0, "a"), silent("a"), disappearing("a", 60), disappearing("a", 1<<62)} {
		key, seq := fmt.Sprint(i), int64(i+1)
		expectStored := func(when string) {
			result, err := execute(key, c)
			f.ok(err, when)
			equal(f, result.Seq, seq, when+": seq")
		}
		expectStored("first attempt")
		expectStored("retry")
		other := c
		other.Silent = !c.Silent
		_, err := execute(key, other)
		f.failsWith(err, conversation.IdempotencyConflict, "retry with other options")
		f.deleteMessages(convo, alice, seq)
		expectStored("retry after the deletion")
	}
	f.expectLog(convo, alice, true, "[- - - -]")
}

func disappearingMessages(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	earlier := envAt(now().Add(-time.Minute))
	f.executeDirectAt(expiredEnv(), convo, bob, disappearing("past its retention", 1))
	f.executeDirect(convo, alice, send(0, "a"))
	f.executeDirectAt(earlier, convo, alice, disappearing("gone", 1))
	f.executeDirect(convo, alice, disappearing("b", 3600))
	f.executeDirectAt(earlier, convo, alice, disappearing("gone", 1))
	expect := func() {
		f.expectLog(convo, bob, false, "[a b]")
		f.expectLog(convo, bob, true, "[a - b -]")
		f.expectUnread(convo, map[string]int64{alice: 0, bob: 2}, "with disappeared messages")
		f.expectLatest(convo, 5, 4)
		counts, err := f.Store.Unread(f.ctx, []string{convo}, []int64{4})
		f.ok(err, "read unread counts")
		equal(f, slices.Contains(counts, persistence.UnreadCount{DID: bob, Convo: convo, Count: 2}), true, "count for a push notification")
		recent, _, err := f.Store.RecentMessages(f.ctx, now().Add(-time.Hour), "", 10)
		f.ok(err, "read recent messages")
		equal(f, len(recent) == 1 && recent[0].Seq == 4, true, "the recent message is the one that has not disappeared")
	}
	expect()
	f.cleanUpAll()
	f.cleanUpAll()
	expect()

	overview, err := f.Store.Overview(f.ctx, convo)
	f.ok(err, "read the overview")
	equal(f, overview.ByEpoch[0].Messages, 4, "rows after the cleanup")
	integrity, err := f.Store.Integrity(f.ctx, time.Time{})
	f.ok(err, "check integrity")
	equal(f, integrity.Clean(), true, "the log is intact")
}

// messagesDisappearInSeveralConversations has one batch with the same seqs and members in each conversation.
func messagesDisappearInSeveralConversations(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	read, unread, unknown := f.convo(alice, bob), f.convo(alice, bob), f.convo(alice, bob)
	for _, convo := range []string{read, unread, unknown} {
		f.executeDirectAt(envAt(now().Add(-time.Minute)), convo, alice, disappearing("gone", 1))
		f.executeDirect(convo, alice, send(0, "a"))
	}
	f.resetUnread(read, bob, 1)
	f.ok(f.Raw.ForgetReadPosition(f.ctx, unknown, bob), "forget a position")
	counts, err := f.Store.DeleteExpired(f.ctx, persistence.Retention{Requests: time.Hour, Sessions: time.Hour}, 10)
	f.ok(err, "delete expired rows")
	equal(f, counts.Messages, 3, "erased messages")
	for _, convo := range []string{read, unread, unknown} {
		f.expectLog(convo, bob, true, "[- a]")
		f.expectUnread(convo, map[string]int64{alice: 0, bob: 1}, "after the cleanup")
	}
}

// deletionFindsReadPositions has members without a position, as after an upgrade from release 0.3.
func deletionFindsReadPositions(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob, carol)
	for _, sender := range []string{alice, alice, bob, alice, bob, carol, alice} {
		f.executeDirect(convo, sender, send(0, "text"))
	}
	f.resetUnread(convo, bob, 1)
	f.resetUnread(convo, carol, 4)
	for _, did := range []string{alice, bob, carol} {
		f.ok(f.Raw.ForgetReadPosition(f.ctx, convo, did), "forget a position")
	}
	for i, want := range [][3]int64{{3, 4, 2}, {3, 3, 2}, {2, 3, 2}, {2, 2, 2}, {1, 2, 1}, {0, 1, 1}, {0, 0, 0}} {
		f.ok(f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: convo, Caller: alice, Seqs: []int64{int64(i + 1)}, Admin: true}), "delete")
		f.expectUnread(convo, map[string]int64{alice: want[0], bob: want[1], carol: want[2]}, fmt.Sprint("without seq ", i+1))
	}
}

// unreadIsExactWithDeletions compares the counts with a list of each member's unread messages.
func unreadIsExactWithDeletions(_ *testing.T, f *fixture) {
	dids := []string{f.did("alice"), f.did("bob"), f.did("carol")}
	h := f.newClaimed(dids[0], dids[1:]...)
	random := rand.New(rand.NewPCG(1, 2))
	unread := map[string][]int64{}
	for step := range 160 {
		did, seq := dids[random.IntN(len(dids))], 1+max(0, h.state.Seq-random.Int64N(8))
		switch action := random.IntN(14); action {
		case 0:
			h.execute(did, silent("silent"))
		case 7:
			f.ok(f.Raw.ForgetReadPosition(f.ctx, h.convo, did), "forget a position")
		case 1, 8:
			h.appendAt(envAt(now().Add(-time.Minute)), f.request(h.convo, did, disappearing("gone", 1)))
		case 2, 3:
			f.ok(f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: h.convo, Caller: did, Seqs: []int64{seq, seq + 2}, Admin: true}), "delete")
			for _, did := range dids {
				unread[did] = slices.DeleteFunc(unread[did], func(s int64) bool { return s == seq || s == seq+2 })
			}
		case 4, 5:
			seq = min(seq, 1+random.Int64N(2*seq)) // sometimes far from the end
			f.resetUnread(h.convo, did, seq)
			unread[did] = slices.DeleteFunc(unread[did], func(s int64) bool { return s <= seq })
		case 6:
			f.cleanUpAll()
		default:
			sent := h.execute(did, send(0, "text"))
			for _, other := range dids {
				if other != did {
					unread[other] = append(unread[other], sent.Seq)
				}
			}
		}
		counts, err := f.Store.Unread(f.ctx, []string{h.convo}, []int64{h.state.Seq})
		f.ok(err, "read the counts for push notifications")
		for _, u := range counts {
			equal(f, u.Count, int64(len(unread[u.DID])), fmt.Sprintf("step %d: pushed count of %s", step, u.DID))
		}
		for _, did := range dids {
			equal(f, f.unread(h.convo, did), int64(len(unread[did])), fmt.Sprintf("step %d: unread of %s", step, did))
		}
	}
}

// EraseTaggedMessages leaves three tombstones in an empty store, and returns their report tag. One
// message has disappeared, and one has its tag beyond [persistence.PrefixSize].
func EraseTaggedMessages(t *testing.T, s persistence.Store) []byte {
	f := newFixture(t, Harness{Store: s})
	alice := f.did("alice")
	convo := f.convo(alice)
	f.executeDirect(convo, alice, f.tagged(convo, 0, 100))
	f.executeDirect(convo, alice, f.tagged(convo, 0, persistence.PrefixSize))
	f.deleteMessages(convo, alice, 1, 2)
	brief := f.tagged(convo, 0, 100)
	brief.ExpiresIn = 1
	f.executeDirectAt(envAt(now().Add(-time.Minute)), convo, alice, brief)
	f.cleanUpAll()
	return testTag
}
