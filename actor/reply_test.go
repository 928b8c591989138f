package actor

import (
	"errors"
	"testing"
	"testing/synctest"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

// All responses of a batch, refusals included, are sent after it is stored.
func TestRefusalsAreSentAfterTheAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		first := h.start(newSends(1, 0)...)
		hold := make(chan struct{})
		batch := h.start(
			request(convo, alice, commit()),
			request(convo, alice, send(0, "refused: the commit before it moves the epoch")),
			request(convo, "did:plc:stranger", send(0, "refused")),
		)
		h.store.FailAlways(fakestore.Append, fakestore.Fault{Hold: hold})
		release()
		h.checkOK(first)
		synctest.Wait()
		for i, c := range batch {
			if c.done.Load() {
				t.Errorf("request %d was answered (%v) before its batch is stored", i, c.err)
			}
		}
		close(hold)
		synctest.Wait()
		h.checkOK(batch[:1])
		checkCode(t, batch[1].err, conversation.EpochMismatch)
		checkCode(t, batch[2].err, conversation.NotMember)
	})
}

// A request is refused on the basis of the state in memory only under a trusted
// session. Here, another node has changed the epoch in the meantime.
func TestStaleStateRefusesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.do(newSends(1, 0)[0])
		session := h.sessions.current.Load()
		if err := h.store.EndSession(t.Context(), session.id); err != nil {
			t.Fatal(err)
		}
		r := request(convo, bob, commit())
		if _, err := h.store.ExecuteDirect(t.Context(), r, env()); err != nil {
			t.Fatal(err)
		}
		session.untrusted.Store(true)
		// The state in memory has epoch 0 and would refuse it.
		_, err := h.reg.Execute(t.Context(), request(convo, alice, send(1, "right")))
		if !errors.Is(err, ErrMoving) {
			t.Errorf("error %v, want %v: the session has ended, and there is no new one yet", err, ErrMoving)
		}
		h.newSession()
		h.do(request(convo, alice, send(1, "right")))
	})
}

// If the session is no longer trusted but has not ended, the conversation is loaded
// again before a request is refused.
func TestRefusalUnderAnUntrustedSessionReloads(t *testing.T) {
	h := newHarness(t, nil)
	h.load()
	_, err := h.reg.Execute(t.Context(), newSends(1, 5)[0])
	checkCode(t, err, conversation.EpochMismatch)
	if n := h.store.Calls(fakestore.Claim); n != 1 {
		t.Errorf("%d claims, want 1: the session is trusted", n)
	}
	h.sessions.current.Load().untrusted.Store(true)
	_, err = h.reg.Execute(t.Context(), newSends(1, 5)[0])
	checkCode(t, err, conversation.EpochMismatch)
	if n := h.store.Calls(fakestore.Claim); n != 2 {
		t.Errorf("%d claims, want 2", n)
	}
}

// If two requests of a batch have the same idempotency key, the second gets the result
// of the first, or a conflict if its body differs.
func TestSameKeyTwiceInOneBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		first := h.start(newSends(1, 0)...)
		batch := h.start(
			keyedRequest(convo, alice, "k", send(0, "body")),
			keyedRequest(convo, alice, "k", send(0, "body")),
			keyedRequest(convo, alice, "k", send(0, "another body")),
			keyedRequest(convo, bob, "k", send(0, "another caller's key is another key")),
			keyedRequest(convo, alice, "k", conversation.Commit{Commit: []byte("so is the key of another operation")}),
		)
		release()
		synctest.Wait()
		h.checkOK(append(first, batch[0], batch[1], batch[3], batch[4]))
		checkCode(t, batch[2].err, conversation.IdempotencyConflict)
		if batch[1].res != batch[0].res {
			t.Errorf("the second got %+v, the first %+v", batch[1].res, batch[0].res)
		}
		h.checkStoredOnce([]*call{batch[0], batch[3], batch[4]})
		h.checkNotStored([]*call{batch[1], batch[2]})
		if n := h.store.Calls(fakestore.Append); n != 2 {
			t.Errorf("%d appends, want 2", n)
		}
	})
}

// A request that arrives twice, because a node retried it, is stored once.
func TestSameIDTwiceInOneBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		first := h.start(newSends(1, 0)...)
		r := request(convo, alice, send(0, "once"))
		again := *r
		again.Retry = true
		batch := h.start(r, &again)
		release()
		h.checkOK(append(first, batch...))
		h.checkStoredOnce(batch)
		if batch[0].res != batch[1].res {
			t.Errorf("different results: %+v, %+v", batch[0].res, batch[1].res)
		}
	})
}

// If the first request with a key is refused, the second is decided on its own.
func TestSameKeyAfterARefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		first := h.start(newSends(1, 0)...)
		batch := h.start(
			keyedRequest(convo, alice, "k", send(1, "too early")),
			request(convo, alice, commit()),
			keyedRequest(convo, alice, "k", send(1, "too early")),
		)
		release()
		synctest.Wait()
		h.checkOK(append(first, batch[1:]...))
		checkCode(t, batch[0].err, conversation.EpochMismatch)
	})
}

// A repeated key returns the first result, regardless of later changes, even if the
// conversation was loaded again in between.
func TestRepeatGetsTheFirstResult(t *testing.T) {
	h := newHarness(t, nil)
	r := keyedRequest(convo, alice, "k", add(carol))
	first := h.do(r)
	h.do(request(convo, alice, commit()))
	for _, reload := range []bool{false, true} {
		if reload {
			if err := h.reg.ReleaseClaim(t.Context(), convo); err != nil {
				t.Fatal(err)
			}
		}
		again := keyedRequest(convo, alice, "k", add(carol)) // carol is a member by now
		if res := h.do(again); res.ID != first.ID || res.Epoch != first.Epoch || res.Seq != first.Seq {
			t.Errorf("got %+v, want the first result %+v", res, first)
		}
		_, err := h.reg.Execute(t.Context(), keyedRequest(convo, alice, "k", add("did:plc:dave")))
		checkCode(t, err, conversation.IdempotencyConflict)
	}
}

// If an earlier attempt may have been stored, the request is not refused before its id
// was looked up.
func TestRetryIsLookedUpBeforeItIsRefused(t *testing.T) {
	h := newHarness(t, nil)
	r := request(convo, alice, add(carol))
	first := h.do(r)
	again := *r
	again.Retry = true
	if res := h.do(&again); res.ID != first.ID || res.Epoch != first.Epoch {
		t.Errorf("got %+v, want the first result %+v", res, first)
	}
	if n := h.store.Calls(fakestore.Lookup); n != 1 {
		t.Errorf("%d lookups, want 1: a new id needs none", n)
	}
	h.checkStoredOnce([]*call{{req: r}})
}

// The append itself detects an id that is already stored.
func TestStoredIDIsNotStoredAgain(t *testing.T) {
	h := newHarness(t, nil)
	r := request(convo, alice, send(0, "x"))
	first := h.do(r)
	again := *r
	if res := h.do(&again); res.ID != first.ID || res.Seq != first.Seq {
		t.Errorf("got %+v, want the first result %+v", res, first)
	}
	h.checkStoredOnce([]*call{{req: r}})
}

// If the lookup fails, the request is not refused: its outcome is not known.
func TestFailedLookupRefusesNothing(t *testing.T) {
	for name, f := range map[string]fakestore.Fault{
		"unavailable": {Kind: fakestore.Refused},
		"reply lost":  {Kind: fakestore.ReplyLost},
		"times out":   {Before: 6e9},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				r := request(convo, alice, add(carol))
				first := h.do(r)
				again := *r
				again.Retry = true
				h.store.Fail(fakestore.Lookup, f)
				_, err := h.reg.Execute(t.Context(), &again)
				if !errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrOutcomeUnknown) {
					t.Errorf("error %v, want unavailable", err)
				}
				if res := h.do(&again); res.ID != first.ID {
					t.Errorf("got %+v, want the first result %+v", res, first)
				}
			})
		})
	}
}

// Loading always claims the conversation, even if this node has the claim, and raises
// the fence.
func TestLoadingAlwaysClaims(t *testing.T) {
	h := newHarness(t, nil)
	for i := range int64(3) {
		h.do(newSends(1, 0)[0])
		if _, fence := h.store.Owner(convo); fence != i+1 || !h.hasClaim(convo) {
			t.Errorf("fence %d, claimed %v; want %d", fence, h.hasClaim(convo), i+1)
		}
		if err := h.reg.ReleaseClaim(t.Context(), convo); err != nil {
			t.Fatal(err)
		}
		if h.hasClaim(convo) {
			t.Error("not released")
		}
	}
}

func TestUnknownConversation(t *testing.T) {
	h := newHarness(t, nil)
	_, err := h.reg.Execute(t.Context(), request("0000", alice, send(0, "x")))
	checkCode(t, err, conversation.ConvoNotFound)
	checkCode(t, h.reg.Load(t.Context(), "0000"), conversation.ConvoNotFound)
	if h.reg.Active() != 0 {
		t.Errorf("%d actors for unknown conversations, want 0", h.reg.Active())
	}
}

func TestOwnedElsewhereNamesTheOwner(t *testing.T) {
	h := newHarness(t, nil)
	session, c := h.claimElsewhere(convo)
	_, err := h.reg.Execute(t.Context(), newSends(1, 0)[0])
	var held *persistence.OwnedElsewhereError
	if !errors.As(err, &held) || held.Owner != (persistence.Owner{Session: session, Node: "there", Fence: c.Fence}) {
		t.Errorf("error %v, want an OwnedElsewhereError for session %s", err, session)
	}
	if h.reg.Active() != 0 {
		t.Error("the actor was not stopped")
	}
}

// State that was loaded under an ended session is not used: the conversation is claimed
// again under the new session.
func TestNewSessionClaimsAgain(t *testing.T) {
	h := newHarness(t, nil)
	h.do(newSends(1, 0)[0])
	old := h.sessions.current.Load()
	if err := h.store.EndSession(t.Context(), old.id); err != nil {
		t.Fatal(err)
	}
	old.untrusted.Store(true)
	h.newSession()
	if e := h.epoch(); e != -1 {
		t.Errorf("epoch %d read under an ended session, want -1", e)
	}
	h.do(newSends(1, 0)[0])
	if _, fence := h.store.Owner(convo); fence != 2 || !h.hasClaim(convo) {
		t.Errorf("fence %d, claimed %v; want 2 under the new session", fence, h.hasClaim(convo))
	}
	if e := h.epoch(); e != 0 {
		t.Errorf("epoch %d, want 0", e)
	}
}

func TestWithoutASessionIsUnavailable(t *testing.T) {
	h := newHarness(t, nil)
	h.sessions.current.Store(nil)
	_, err := h.reg.Execute(t.Context(), newSends(1, 0)[0])
	if !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("error %v, want %v", err, persistence.ErrUnavailable)
	}
	h.newSession()
	h.do(newSends(1, 0)[0])
}
