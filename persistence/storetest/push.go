package storetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var pushTests = []test{
	{name: "PushMarkIsTakenWhenAbandoned", run: pushMarkIsTakenWhenAbandoned},
	{name: "RecentMessages", ownStore: true, run: recentMessages},
}

func pushMarkIsTakenWhenAbandoned(_ *testing.T, f *fixture) {
	mark := persistence.PushMark{Session: f.session().ID, Since: now()}
	take := func(ttl time.Duration, want int, what string) {
		f.t.Helper()
		marks, err := f.Store.TakePushMarks(f.ctx, ttl)
		f.ok(err, "take marks")
		equal(f, len(marks), want, what)
		for _, m := range marks {
			equal(f, m.Session, mark.Session, "session")
			f.sameTime(m.Since.UTC(), mark.Since, "since")
		}
	}
	f.ok(f.Store.SavePushMark(f.ctx, mark, 0), "save")
	take(0, 0, "marks of a live session")
	f.ok(f.Store.EndSession(f.ctx, mark.Session), "end the session")
	take(0, 1, "abandoned marks")
	take(time.Hour, 1, "marks that their taker has abandoned")
	take(0, 0, "marks that are taken")

	f.ok(f.Store.SavePushMark(f.ctx, mark, time.Hour), "save while stopping")
	take(0, 0, "marks of a node that is stopping")
	f.ok(f.Store.SavePushMark(f.ctx, mark, 0), "save")
	f.ok(f.Store.DeletePushMark(f.ctx, mark.Session), "delete")
	take(0, 0, "deleted marks")
}

func recentMessages(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	since := now()
	old, mixed, busy := f.convo(alice, bob), f.convo(alice, bob), f.convo(alice, bob)
	for _, convo := range []string{old, mixed} {
		f.executeDirectAt(envAt(since.Add(-time.Second)), convo, bob, send(0, "old"))
	}
	var want []string
	sendRecent := func(convo, sender string) {
		want = append(want, fmt.Sprint(convo, sender, f.executeDirect(convo, sender, send(0, "recent")).Seq))
	}
	sendRecent(mixed, alice)
	f.executeDirect(busy, bob, send(0, "not his newest"))
	sendRecent(busy, bob)
	f.executeDirect(busy, alice, send(0, "not her newest"))
	sendRecent(busy, alice)
	f.executeDirect(busy, bob, conversation.Commit{Commit: []byte("not a message")})

	var got []string
	pages := 0
	for after := ""; pages == 0 || after != ""; pages++ {
		found, next, err := f.Store.RecentMessages(f.ctx, since, after, 2)
		f.ok(err, "read recent messages")
		for _, m := range found {
			equal(f, m.At.Before(since), false, "the message is old")
			got = append(got, fmt.Sprint(m.Convo, m.Sender, m.Seq))
		}
		after = next
	}
	slices.Sort(got)
	slices.Sort(want)
	equal(f, fmt.Sprint(got), fmt.Sprint(want), "recent messages")
	equal(f, pages, 3, "pages, of which the last is empty")
}
