package actor

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/test/fakestore"
)

// Unread counts in the database are updated within UnreadInterval.
func TestUnreadCountsAreUpdatedInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.do(newSends(1, 0)[0])
		h.do(newSends(1, 0)[0])
		h.do(request(convo, bob, send(0, "x")))
		advance(11 * time.Second)
		if a, b := h.store.Unread(convo, alice), h.store.Unread(convo, bob); a != 1 || b != 2 {
			t.Errorf("alice has %d unread, bob %d; want 1 and 2", a, b)
		}
		updates := h.store.Calls(fakestore.UpdateUnread)
		h.do(request(convo, alice, commit())) // not an application message
		advance(time.Minute)
		if n := h.store.Calls(fakestore.UpdateUnread); n != updates {
			t.Errorf("%d updates without a new message", n-updates)
		}
	})
}

// Readers have to count the messages that the stored counts do not include, so a large backlog is
// updated early.
func TestManyMessagesAreCountedSoon(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		for range uncountedThreshold {
			h.do(newSends(1, 0)[0])
		}
		advance(time.Second)
		if n := h.store.Unread(convo, bob); n != uncountedThreshold {
			t.Errorf("bob has %d unread, want %d", n, uncountedThreshold)
		}
	})
}

// If a node died before it had counted the messages, the next node that loads the
// conversation does.
func TestLoadingFindsUncountedMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		session, c := h.claimElsewhere(convo)
		write := conversation.NewWriteBatch(convo, c.State, c.Fence)
		ch, next, err := conversation.Decide(env(), c.State, newSends(1, 0)[0])
		if err != nil {
			t.Fatal(err)
		}
		write.Add(ch, next)
		if _, err := h.store.Append(t.Context(), []*conversation.WriteBatch{write}); err != nil {
			t.Fatal(err)
		}
		if err := h.store.EndSession(t.Context(), session); err != nil {
			t.Fatal(err)
		}
		if err := h.reg.Load(t.Context(), convo); err != nil {
			t.Fatal(err)
		}
		advance(11 * time.Second)
		if n := h.store.Unread(convo, bob); n != 1 {
			t.Errorf("bob has %d unread, want 1", n)
		}
	})
}

// A failed update of unread counts is retried for all conversations, whatever the failure.
func TestFailedUnreadUpdatesAreRetried(t *testing.T) {
	for name, f := range map[string]fakestore.Fault{
		"unavailable": {Kind: fakestore.Refused},
		"reply lost":  {Kind: fakestore.ReplyLost},
		"panics":      {Kind: fakestore.PanicsBefore},
		"times out":   {Before: time.Hour, Kind: fakestore.RequestLost},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				const n = 3*unreadBatch + 1
				for i := range n {
					h.store.Seed(convoID(i), alice, bob)
					h.do(request(convoID(i), alice, send(0, "x")))
				}
				h.store.Fail(fakestore.UpdateUnread, f)
				advance(40 * time.Second)
				for i := range n {
					if got := h.store.Unread(convoID(i), bob); got != 1 {
						t.Fatalf("conversation %d: %d unread, want 1", i, got)
					}
				}
			})
		})
	}
}

// Stop updates all unread counts, including those of an update that is in progress.
func TestStopUpdatesUnreadCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.store.Seed("beef", alice, bob)
		h.do(request("beef", alice, send(0, "x")))
		h.store.Fail(fakestore.UpdateUnread, fakestore.Fault{Before: time.Hour, Kind: fakestore.RequestLost})
		advance(11 * time.Second) // the update hangs
		h.do(newSends(1, 0)[0])
		if err := h.reg.Stop(context.Background()); err != nil {
			t.Error(err)
		}
		for _, id := range []string{convo, "beef"} {
			if n := h.store.Unread(id, bob); n != 1 {
				t.Errorf("%s: bob has %d unread, want 1", id, n)
			}
		}
	})
}
