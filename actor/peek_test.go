package actor

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

// checkCalls checks the numbers of store calls so far. Operations that want does not list must have none.
func (h *harness) checkCalls(want map[fakestore.Op]int) {
	h.t.Helper()
	for _, op := range []fakestore.Op{fakestore.Peek, fakestore.Claim, fakestore.Lookup, fakestore.Append, fakestore.Release} {
		if n := h.store.Calls(op); n != want[op] {
			h.t.Errorf("%d calls of %s, want %d", n, op, want[op])
		}
	}
}

// recordedLease records the claims that are written to it.
type recordedLease struct {
	noLease
	claims []persistence.Claim
}

func (l *recordedLease) Claimed(_ string, claims []persistence.Claim) {
	l.claims = append(l.claims, claims...)
}

func TestFirstChangeCostsOneReadAndOneTransaction(t *testing.T) {
	derived := keyedRequest(convo, alice, "k", send(0, "x"))
	derived.ID = conversation.KeyedID(convo, alice, "k", time.Now())
	for name, r := range map[string]*conversation.Request{
		"message":            request(convo, alice, send(0, "x")),
		"message with a key": derived,
		"commit":             request(convo, alice, commit()),
		"commit with a key":  keyedRequest(convo, alice, "k", commit()),
		"new member":         keyedRequest(convo, alice, "k", add(carol)),
	} {
		t.Run(name, func(t *testing.T) {
			lease := &recordedLease{}
			h := newHarness(t, func(c *Config) { c.Lease = lease })
			res := h.do(r)
			h.checkCalls(map[fakestore.Op]int{fakestore.Peek: 1, fakestore.Append: 1})
			if _, fence := h.store.Owner(convo); !h.hasClaim(convo) || fence != 1 || h.epoch() != res.Epoch {
				t.Errorf("claimed: %v, fence %d, epoch %d in memory", h.hasClaim(convo), fence, h.epoch())
			}
			if want := []persistence.Claim{{Convo: convo, Fence: 1}}; !slices.Equal(lease.claims, want) {
				t.Errorf("leases %v, want %v", lease.claims, want)
			}
			if n := h.logs.count("ConversationActor " + convo + " starting at epoch 0"); n != 1 {
				t.Errorf("the start was logged %d times", n)
			}
			h.do(keyedRequest(convo, bob, "next", commit()))
			h.checkCalls(map[fakestore.Op]int{fakestore.Peek: 1, fakestore.Append: 2})
			if h.stop(); h.hasClaim(convo) {
				t.Error("the claim was not released")
			}
		})
	}
}

func TestPeekIsNotServed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		calls := h.start(newSends(1, 0)...)
		if page, _ := h.reg.List(1, ""); h.epoch() != -1 || page[0].Trusted {
			t.Errorf("served without a claim: epoch %d, %+v", h.epoch(), page)
		}
		h.reg.EachClaim(func(id, _ string, _ int64) bool {
			t.Errorf("%s is listed as claimed", id)
			return false
		})
		release()
		h.checkOK(calls)
	})
}

// A former owner's append removes bob between the peek and the append. In an MLS group, that changes
// neither epoch, seq nor fence.
func TestLateLeaveVoidsThePeek(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		mls := request(convo, alice, conversation.Commit{Commit: mlsCommit([]byte{0xc0, 0xff, 0xee}, 0)})
		if _, err := h.store.ExecuteDirect(t.Context(), mls, env()); err != nil {
			t.Fatal(err)
		}
		former, claim := h.claimElsewhere(convo)
		change, next, err := conversation.Decide(env(), claim.State, request(convo, bob, conversation.Leave{}))
		if err = errors.Join(err, h.store.EndSession(t.Context(), former)); err != nil || next.Seq != claim.State.Seq {
			t.Fatalf("leaving without a row: seq %d, %v", next.Seq, err)
		}
		late := conversation.NewWriteBatch(convo, claim.State, claim.Fence)
		late.Add(change, next)

		release := h.holdAppend()
		calls := h.start(request(convo, bob, send(1, "x")))
		if out, err := h.store.Append(t.Context(), []*conversation.WriteBatch{late}); err != nil || out[0] != persistence.Appended {
			t.Fatalf("the late append: %v, %v", out, err)
		}
		release()
		synctest.Wait()
		checkCode(t, calls[0].err, conversation.NotMember)
		h.checkNotStored(calls)
		if _, member, ok := h.reg.Epoch(convo, bob); member || !ok {
			t.Errorf("bob: member %v, ok %v", member, ok)
		}
	})
}

func TestPeekNeverTakesALiveClaim(t *testing.T) {
	for name, appends := range map[string]int{"claimed before the peek": 0, "claimed before the append": 1} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				release := h.holdAppend()
				var other string
				if appends == 0 {
					other, _ = h.claimElsewhere(convo)
				}
				calls := h.start(newSends(1, 0)...)
				if appends == 1 {
					other, _ = h.claimElsewhere(convo)
				}
				release()
				synctest.Wait()
				if held, ok := errors.AsType[*persistence.OwnedElsewhereError](calls[0].err); !ok || held.Owner.Session != other {
					t.Errorf("error %v, want owned by %s", calls[0].err, other)
				}
				h.checkNotStored(calls)
				h.checkCalls(map[fakestore.Op]int{fakestore.Peek: 1, fakestore.Append: appends, fakestore.Claim: 1 + appends})
			})
		})
	}
}

// Without a write, nothing shows that a peek is still current.
func TestFirstRefusalNeedsAClaim(t *testing.T) {
	h := newHarness(t, nil)
	_, err := h.reg.Execute(t.Context(), request(convo, alice, send(5, "x")))
	checkCode(t, err, conversation.EpochMismatch)
	h.checkCalls(map[fakestore.Op]int{fakestore.Peek: 1, fakestore.Claim: 1})
}

func TestFirstChangeIsARepetition(t *testing.T) {
	for name, c := range map[string]conversation.Command{"accepted again": commit(), "refused now": add(carol)} {
		t.Run(name, func(t *testing.T) {
			h := newHarness(t, nil)
			first, err := h.store.ExecuteDirect(t.Context(), keyedRequest(convo, alice, "k", c), env())
			if err != nil {
				t.Fatal(err)
			}
			if res := h.do(keyedRequest(convo, alice, "k", c)); res != first || h.epoch() != 1 {
				t.Errorf("got %+v at epoch %d, want %+v", res, h.epoch(), first)
			}
		})
	}
}

// A retry reaches a new actor while the first attempt is on its way from a former owner. That attempt
// arrives before the peek, between the lookup and the append, or last.
func TestFirstChangeIsARetry(t *testing.T) {
	for arrival, claims := range []int{1, 1, 0} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t, nil)
			former, claim := h.claimElsewhere(convo)
			r := request(convo, alice, commit())
			change, next, err := conversation.Decide(env(), claim.State, r)
			if err = errors.Join(err, h.store.EndSession(t.Context(), former)); err != nil {
				t.Fatal(err)
			}
			first := conversation.NewWriteBatch(convo, claim.State, claim.Fence)
			first.Add(change, next)
			arriveAt := func(step int) {
				if step != arrival {
					return
				}
				if _, err := h.store.Append(t.Context(), []*conversation.WriteBatch{first}); err != nil {
					t.Fatal(err)
				}
			}
			r.Retry = true
			arriveAt(0)
			release := h.holdAppend()
			calls := h.start(r)
			arriveAt(1)
			release()
			h.checkOK(calls)
			arriveAt(2)
			h.checkStoredOnce(calls)
			if n := h.store.Calls(fakestore.Claim) - 1; n != claims || h.epoch() != 1 {
				t.Errorf("arrival %d: %d claims and epoch %d, want %d and 1", arrival, n, h.epoch(), claims)
			}
		})
	}
}

func TestLostResponseToTheFirstAppend(t *testing.T) {
	for name, f := range map[string]fakestore.Fault{
		"ran":            {Kind: fakestore.ReplyLost},
		"never ran":      {Kind: fakestore.RequestLost},
		"ran much later": {Kind: fakestore.RunsLater, Before: time.Second},
		"panicked after": {Kind: fakestore.PanicsAfter},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				h.store.Fail(fakestore.Append, f)
				calls := h.start(request(convo, alice, commit()))
				h.checkOK(calls)
				h.store.Wait()
				h.checkStoredOnce(calls)
				h.do(request(convo, alice, send(1, "x")))
				if n := h.store.Calls(fakestore.Claim); n != 1 || h.epoch() != 1 {
					t.Errorf("%d claims and epoch %d, want 1 and 1", n, h.epoch())
				}
			})
		})
	}
}

// An actor without a claim would attract requests, and could not release a claim that is left over.
func TestFailedFirstChangeLeavesNoActor(t *testing.T) {
	for _, op := range []fakestore.Op{fakestore.Peek, fakestore.Append} {
		h := newHarness(t, nil)
		h.store.Fail(op, fakestore.Fault{Kind: fakestore.Refused})
		_, err := h.reg.Execute(t.Context(), newSends(1, 0)[0])
		if !errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrOutcomeUnknown) || h.reg.Has(convo) {
			t.Errorf("%s: error %v, has an actor: %v", op, err, h.reg.Has(convo))
		}
	}
}
