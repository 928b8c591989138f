package storetest

import (
	"fmt"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var periodTests = []test{
	{name: "EveryPeriodIsReadable", run: everyPeriodIsReadable},
	{name: "WelcomesOfEveryPeriod", run: welcomesOfEveryPeriod},
	{name: "PastWelcomesEndWithTheirDevice", run: pastWelcomesEndWithTheirDevice},
}

// threePeriods returns a conversation in which bob is a member from 1 to 2, from 4 to 6, and from 8
// to the end at 9. The changes are stored in batches of the given size.
func (f *fixture) threePeriods(alice, bob string, batch int) *claimedConvo {
	f.t.Helper()
	h, k := f.newClaimed(alice), f.publishFor(bob, "phone", "last")[0]
	invite := func(welcome string) conversation.Command {
		return conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte(welcome), KeyPackages: []conversation.KeyPackageRef{{DID: bob, Hash: k.Hash}}}
	}
	remove := conversation.Leave{Target: bob}
	var requests []*conversation.Request
	for i, c := range []conversation.Command{
		invite("1"), remove, send(2, "3"), invite("4"), send(3, "5"), remove, send(4, "7"), invite("8"), send(5, "9"),
	} {
		if requests = append(requests, f.request(h.convo, alice, c)); len(requests) == batch || i == 8 {
			h.append(requests...)
			requests = nil
		}
	}
	return h
}

func everyPeriodIsReadable(_ *testing.T, f *fixture) {
	for _, batch := range []int{1, 4, 9} {
		alice, bob := f.did("alice"), f.did(fmt.Sprint("bob", batch))
		h := f.threePeriods(alice, bob, batch)
		page := func(since *int64, limit int) persistence.MessagesPage {
			return f.messages(persistence.MessagesQuery{Convo: h.convo, Caller: bob, SinceSeq: since, Limit: limit})
		}
		f.expectSeqs(page(new(int64(0)), 0), []int64{1, 2, 4, 5, 6, 8, 9}, "log")
		equal(f, fmt.Sprint(page(new(int64(0)), 0).Periods), "[{1 2 false} {4 6 false} {8 9 true}]", "periods")
		f.expectSeqs(page(nil, 3), []int64{6, 8, 9}, "newest page")
		f.expectSeqs(page(new(int64(1)), 2), []int64{2, 4}, "a page across a gap")
		equal(f, page(new(int64(0)), 2).More, true, "more after the end of a period")
		equal(f, fmt.Sprint(page(new(int64(7)), 0).Periods), "[{8 9 true}]", "periods of a late page")
		next := f.messages(persistence.MessagesQuery{Convo: h.convo, Caller: bob, SinceID: page(new(int64(0)), 2).Messages[1].ID, Limit: 1})
		f.expectSeqs(next, []int64{4}, "a page after an ID")

		h.execute(alice, conversation.Leave{Target: bob})
		h.execute(alice, conversation.Commit{Commit: []byte("11")})
		f.expectSeqs(page(nil, 0), []int64{1, 2, 4, 5, 6, 8, 9, 10}, "log of a former member")
		equal(f, fmt.Sprint(page(new(int64(20)), 0).Periods), "[{8 10 false}]", "periods after the end")
		f.expectEpochs(f.commits(persistence.CommitsQuery{Convo: h.convo, Caller: bob}), []int64{1, 2, 3, 4, 5, 6}, "commits")
		h.execute(alice, add(bob))
		f.expectEpochs(f.commits(persistence.CommitsQuery{Convo: h.convo, Caller: bob, From: 5}), []int64{5, 6, 8}, "commits around a gap")
	}
}

// nextWelcome returns the data of the phone's next welcome, or the code of the error.
func (f *fixture) nextWelcome(convo, did string, afterSeq int64) string {
	f.t.Helper()
	w, err := f.Store.NextWelcome(f.ctx, convo, did, "phone", afterSeq)
	if code := conversation.CodeOf(err); code != "" {
		return string(code)
	}
	f.ok(err, "read the next welcome")
	equal(f, fmt.Sprint(w.Seq), string(w.Data), "seq of the welcome")
	return string(w.Data)
}

func (f *fixture) expectAllPending(did, device string, want ...string) {
	f.t.Helper()
	got, err := f.Store.AllPendingWelcomes(f.ctx, did, device, "", 10)
	f.ok(err, "list all welcomes")
	equal(f, fmt.Sprint(got), fmt.Sprint(want), "all welcomes of "+device)
}

func welcomesOfEveryPeriod(_ *testing.T, f *fixture) {
	for _, batch := range []int{1, 9} {
		alice, bob := f.did("alice"), f.did(fmt.Sprint("bob", batch))
		h := f.threePeriods(alice, bob, batch)
		for after, want := range map[int64]string{0: "1", 1: "4", 7: "8", 8: "WelcomeNotFound"} {
			equal(f, f.nextWelcome(h.convo, bob, after), want, fmt.Sprint("welcome after ", after))
		}
		f.expectAllPending(bob, "phone", h.convo)
		f.expectAllPending(bob, "laptop")
		f.ok(f.Store.ConfirmWelcomes(f.ctx, h.convo, bob, "laptop", 9), "confirm for another device")
		f.ok(f.Store.ConfirmWelcomes(f.ctx, h.convo, bob, "phone", 3), "confirm the first")
		equal(f, f.nextWelcome(h.convo, bob, 0), "4", "oldest unconfirmed welcome")

		h.execute(alice, conversation.Leave{Target: bob})
		f.expectPending(bob, "phone", "")
		f.expectAllPending(bob, "phone", h.convo)
		equal(f, f.nextWelcome(h.convo, bob, 4), "8", "welcome of a former member")
		for range 2 {
			f.ok(f.Store.ConfirmWelcomes(f.ctx, h.convo, bob, "phone", 8), "confirm as a former member")
		}
		f.expectAllPending(bob, "phone")
		equal(f, f.nextWelcome(h.convo, f.did("carol"), 0), "NotMember", "welcome of a stranger")
		f.failsWith(f.Store.ConfirmWelcomes(f.ctx, h.convo, f.did("carol"), "phone", 8), conversation.NotMember, "confirmation of a stranger")
	}
}

func pastWelcomesEndWithTheirDevice(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.threePeriods(alice, bob, 1)
	if joined := f.members(h.convo, bob)[bob].JoinedAt; !joined.Equal(f.log(h.convo, bob).Messages[5].CreatedAt) {
		f.t.Fatalf("joined at %s, want the time of the latest addition", joined)
	}
	f.removeDevice(bob, "phone")
	f.expectAllPending(bob, "phone")
}
