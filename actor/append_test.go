package actor

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

// oneOfEachKind returns one request of each kind. All succeed in this order, starting
// at epoch 0.
func oneOfEachKind() []*conversation.Request {
	return []*conversation.Request{
		request(convo, alice, send(0, "one")),
		request(convo, alice, add(carol)),
		keyedRequest(convo, bob, "key", send(1, "two")),
		request(convo, carol, commit()),
		request(convo, alice, conversation.Leave{Target: bob}),
		keyedRequest(convo, alice, "key", add(bob)),
	}
}

// If a conversation has changed since it was loaded, only its own write conflicts. Its
// actor loads it again and retries.
func TestConflictReloadsOneConversation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.store.Seed("beef", alice)
		h.do(newSends(1, 0)[0])
		h.do(request("beef", alice, send(0, "x")))
		// A claim of the same session, whose response was lost, raises the fence above the one in
		// the actor's memory.
		hold := make(chan struct{})
		h.store.FailAlways(fakestore.Append, fakestore.Fault{Hold: hold})
		blockers := h.start(request("beef", alice, send(0, "x")), newSends(1, 0)[0])
		if _, err := h.store.Claim(t.Context(), h.sessions.current.Load().id, []string{convo}); err != nil {
			t.Fatal(err)
		}
		calls := h.start(append(oneOfEachKind(), request("beef", alice, commit()))...)
		close(hold)
		h.checkOK(append(blockers, calls...))
		h.checkStoredOnce(append(blockers, calls...))
		if got := h.store.State("beef"); got.Seq != 3 || got.Epoch != 1 {
			t.Errorf("the other conversation is at %+v", got)
		}
		if _, fence := h.store.Owner("beef"); fence != 1 {
			t.Errorf("the other conversation was claimed %d times, want once", fence)
		}
		if _, fence := h.store.Owner(convo); fence != 3 {
			t.Errorf("fence %d, want 3: loaded, claimed by the test, loaded again", fence)
		}
	})
}

// If a conversation conflicts repeatedly, its requests fail and are not stored.
func TestRepeatedConflictIsUnavailable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.load()
		session := h.sessions.current.Load().id
		h.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.Append {
				if _, err := h.store.Claim(context.Background(), session, []string{convo}); err != nil {
					t.Error(err)
				}
			}
			return fakestore.Fault{}
		})
		calls := h.start(newSends(1, 0)...)
		checkCode(t, calls[0].err, conversation.Unavailable)
		if errors.Is(calls[0].err, persistence.ErrOutcomeUnknown) {
			t.Error("unknown outcome, although nothing was stored")
		}
		h.checkNotStored(calls)
		if n := h.store.Calls(fakestore.Append); n != 2 {
			t.Errorf("%d appends, want 2", n)
		}
		h.store.SetFaults(nil)
		h.do(newSends(1, 0)[0])
	})
}

// If another node has claimed the conversation in the meantime, the error names it.
func TestConflictWithAnotherOwnerNamesIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.do(newSends(1, 0)[0])
		if err := h.store.EndSession(t.Context(), h.sessions.current.Load().id); err != nil {
			t.Fatal(err)
		}
		h.newSession() // the actor still has the state of the old one
		other, _ := h.claimElsewhere(convo)
		_, err := h.reg.Execute(t.Context(), newSends(1, 0)[0])
		var held *persistence.OwnedElsewhereError
		if !errors.As(err, &held) || held.Owner.Session != other || held.Owner.Node != "there" {
			t.Errorf("error %v, want held by %s", err, other)
		}
		if errors.Is(err, persistence.ErrOutcomeUnknown) {
			t.Error("unknown outcome, although nothing was stored")
		}
		if h.reg.Has(convo) {
			t.Error("the actor was not stopped")
		}
	})
}

// If the response to an append is lost, the actor claims the conversation again. After
// that, each change is either stored or never will be. However the response was lost,
// and whenever the statement runs, every change is stored exactly once.
func TestLostAppendResponseStoresEverythingOnce(t *testing.T) {
	for name, f := range map[string]fakestore.Fault{
		"ran":                         {Kind: fakestore.ReplyLost},
		"never ran":                   {Kind: fakestore.RequestLost},
		"ran much later":              {Kind: fakestore.RunsLater, Before: 1e9},
		"runs at once, with no reply": {Kind: fakestore.RunsLater},
		"takes too long":              {Before: 7e9},
		"reply takes too long":        {After: 7e9},
		"panicked before":             {Kind: fakestore.PanicsBefore},
		"panicked after":              {Kind: fakestore.PanicsAfter},
	} {
		for _, lost := range []int{1, 2} {
			t.Run(name, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					h := newHarness(t, nil)
					release := h.holdAppend()
					calls := h.start(append(newSends(1, 0), oneOfEachKind()...)...)
					h.store.Fail(fakestore.Append, []fakestore.Fault{f, f}[:lost]...) // affects the batch of all kinds
					release()
					h.checkOK(calls)
					h.store.Wait()
					h.checkStoredOnce(calls)
					if got := h.store.State(convo); got.Epoch != 4 || got.Seq != 7 {
						t.Errorf("epoch %d, seq %d; want 4 and 7", got.Epoch, got.Seq)
					}
					for i, c := range calls {
						if c.res.Seq != int64(i+1) || c.res.ID != c.req.ID {
							t.Errorf("request %d got %+v", i, c.res)
						}
					}
					h.do(request(convo, alice, send(4, "after"))) // the state in memory is correct
				})
			})
		}
	}
}

// An append may be executed long after the actor has given up waiting for it. It must
// never store a change twice or fork the log.
func TestDelayedAppendNeverForks(t *testing.T) {
	scenarios := map[string]func(h *harness, hold chan struct{}){
		"before the claim":     func(*harness, chan struct{}) {},
		"after the new append": func(h *harness, hold chan struct{}) { h.do(request(convo, alice, commit())); close(hold) },
		"after a claim by another node": func(h *harness, hold chan struct{}) {
			if err := h.reg.ReleaseClaim(context.Background(), convo); err != nil {
				h.t.Error(err)
			}
			h.claimElsewhere(convo)
			close(hold)
		},
		"after a direct write": func(h *harness, hold chan struct{}) {
			if err := h.reg.ReleaseClaim(context.Background(), convo); err != nil {
				h.t.Error(err)
			}
			r := request(convo, alice, conversation.Leave{Target: bob})
			if _, err := h.store.ExecuteDirect(context.Background(), r, env()); err != nil {
				h.t.Error(err)
			}
			close(hold)
		},
	}
	for name, scenario := range scenarios {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				h.do(newSends(1, 0)[0])
				hold := make(chan struct{})
				if name == "before the claim" {
					close(hold)
				}
				h.store.Fail(fakestore.Append, fakestore.Fault{Kind: fakestore.RunsLater, Hold: hold})
				calls := h.start(request(convo, bob, send(0, "delayed")))
				h.checkOK(calls)
				h.checkStoredOnce(calls)
				scenario(h, hold)
				h.store.Wait()
				h.checkStoredOnce(calls) // the harness checks the log at the end
			})
		})
	}
}

// After three lost responses the actor stops. The changes that were sent have an
// unknown outcome; requests that waited were certainly not stored.
func TestRepeatedlyLostResponsesAreUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		hold := make(chan struct{})
		h.store.FailAlways(fakestore.Append, fakestore.Fault{Kind: fakestore.RequestLost, Hold: hold})
		pending := h.start(newSends(1, 0)...)
		queued := h.start(newSends(1, 0)...)
		close(hold)
		synctest.Wait()
		if err := pending[0].err; !errors.Is(err, persistence.ErrOutcomeUnknown) {
			t.Errorf("error %v, want an unknown outcome", err)
		}
		if err := queued[0].err; !errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrOutcomeUnknown) {
			t.Errorf("error %v, want unavailable without an unknown outcome", err)
		}
		if n := h.store.Calls(fakestore.Append); n != 3 {
			t.Errorf("%d appends, want 3", n)
		}
		h.store.SetFaults(nil)
		h.do(newSends(1, 0)[0])
		h.checkNotStored(queued)
	})
}

// If the session is no longer trusted, the actor does not retry: that would only make
// the client wait longer, while another node may be able to reach the database.
func TestLostResponseUnderAnUntrustedSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.do(newSends(1, 0)[0])
		h.store.FailAlways(fakestore.Append, fakestore.Fault{Kind: fakestore.RequestLost})
		claims := h.store.Calls(fakestore.Claim)
		h.sessions.current.Load().untrusted.Store(true)
		pending := h.start(newSends(1, 0)...)
		synctest.Wait()
		if err := pending[0].err; !errors.Is(err, persistence.ErrOutcomeUnknown) {
			t.Errorf("error %v, want an unknown outcome", err)
		}
		if h.store.Calls(fakestore.Claim) != claims {
			t.Error("claimed again")
		}
	})
}

// If the claim after a lost response fails, the error reports both the unknown outcome and why the
// claim failed, so that the caller can continue elsewhere.
func TestLostResponseThenFailedClaim(t *testing.T) {
	var held *persistence.OwnedElsewhereError
	tests := []struct {
		name  string
		then  func(h *harness) fakestore.Fault // prepares the claim and returns its fault
		check func(error) bool
	}{
		{
			"database unavailable", func(*harness) fakestore.Fault { return fakestore.Fault{Kind: fakestore.Refused} },
			func(err error) bool { return errors.Is(err, persistence.ErrUnavailable) },
		},
		{
			"reply lost", func(*harness) fakestore.Fault { return fakestore.Fault{Kind: fakestore.RequestLost} },
			func(err error) bool { return errors.Is(err, persistence.ErrUnavailable) },
		},
		{"held elsewhere", func(h *harness) fakestore.Fault {
			_ = h.store.EndSession(context.Background(), h.sessions.current.Load().id)
			h.claimElsewhere(convo)
			h.newSession()
			return fakestore.Fault{}
		}, func(err error) bool { return errors.As(err, &held) }},
		{"session expired", func(h *harness) fakestore.Fault {
			_ = h.store.EndSession(context.Background(), h.sessions.current.Load().id)
			return fakestore.Fault{}
		}, func(err error) bool { return errors.Is(err, ErrMoving) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				h.do(newSends(1, 0)[0])
				hold := make(chan struct{})
				h.store.FailAlways(fakestore.Append, fakestore.Fault{Kind: fakestore.ReplyLost, Hold: hold})
				pending := h.start(newSends(1, 0)...)
				queued := h.start(newSends(1, 0)...)
				f := tt.then(h)
				h.store.FailAlways(fakestore.Claim, f)
				close(hold)
				synctest.Wait()
				if err := pending[0].err; !errors.Is(err, persistence.ErrOutcomeUnknown) || !tt.check(err) {
					t.Errorf("sent to the database: error %v", err)
				}
				if err := queued[0].err; errors.Is(err, persistence.ErrOutcomeUnknown) || !tt.check(err) {
					t.Errorf("waiting: error %v", err)
				}
				if h.reg.Has(convo) {
					t.Error("the actor was not stopped")
				}
				h.store.SetFaults(nil)
				if tt.name == "database unavailable" || tt.name == "reply lost" {
					retry := *pending[0].req
					retry.Retry = true
					if res := h.do(&retry); res.ID != pending[0].req.ID {
						t.Errorf("retry got %+v", res)
					}
					h.checkStoredOnce(pending)
				}
			})
		})
	}
}

// If an append certainly was not stored, the state in memory remains valid.
func TestUnavailableKeepsTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.do(request(convo, alice, commit()))
		h.store.Fail(fakestore.Append, fakestore.Fault{Kind: fakestore.Refused})
		calls := h.start(request(convo, alice, commit()))
		if err := calls[0].err; !errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrOutcomeUnknown) {
			t.Errorf("error %v, want unavailable without an unknown outcome", err)
		}
		if e := h.epoch(); e != 1 {
			t.Errorf("epoch %d in memory, want 1", e)
		}
		claims := h.store.Calls(fakestore.Claim)
		h.do(request(convo, alice, commit()))
		if h.store.Calls(fakestore.Claim) != claims {
			t.Error("the actor claimed the conversation again, although its state was valid")
		}
		h.checkNotStored(calls)
	})
}

// If a transaction fails with an unexpected error, its writes are retried one by one, so
// that only the one that causes it fails.
func TestErrorOfOneWriteDoesNotFailOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		hold := make(chan struct{})
		h.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op != fakestore.Append {
				return fakestore.Fault{}
			}
			for _, id := range c.Convos {
				if id == convoID(7) {
					return fakestore.Fault{Kind: fakestore.Refused, Err: errTest}
				}
			}
			return fakestore.Fault{Hold: hold}
		})
		var rs []*conversation.Request
		for i := range 10 {
			h.store.Seed(convoID(i), alice)
			rs = append(rs, request(convoID(i), alice, send(0, "x")))
		}
		calls := h.start(rs...)
		close(hold)
		synctest.Wait()
		for i, c := range calls {
			if i == 7 {
				if !errors.Is(c.err, errTest) {
					t.Errorf("error %v, want %v", c.err, errTest)
				}
			} else if c.err != nil {
				t.Errorf("conversation %d: %v", i, c.err)
			}
		}
	})
}

// If the database rejects one change, the others of the same batch are stored.
func TestRejectedChangeFailsAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		rs := append(newSends(1, 0), oneOfEachKind()...)
		bad := request(convo, alice, conversation.Commit{Commit: []byte("bad")})
		rs = append(rs, bad, request(convo, alice, conversation.Leave{Target: "did:plc:nobody"}), request(convo, alice, send(4, "last")))
		h.store.RejectChange(bad.ID)
		calls := h.start(rs...)
		release()
		synctest.Wait()
		for _, c := range calls {
			switch {
			case c.req == bad:
				checkCode(t, c.err, conversation.InternalServerError)
				h.checkNotStored([]*call{c})
			case c.req == rs[len(rs)-2]:
				checkCode(t, c.err, conversation.TargetNotMember)
			default:
				h.checkOK([]*call{c})
				h.checkStoredOnce([]*call{c})
			}
		}
		h.do(request(convo, alice, send(4, "x")))
	})
}

// A change that uses key packages is stored alone, and fails alone if one is gone.
func TestKeyPackageChangesAreStoredAlone(t *testing.T) {
	hash := make([]byte, 32)
	with := func(did string) conversation.AddMembers {
		return conversation.AddMembers{DIDs: []string{did}, KeyPackages: []conversation.KeyPackageRef{{DID: did, Hash: hash}}}
	}
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.load()
		h.store.AddKeyPackage(carol, hash)
		release := h.holdAppend()
		calls := h.start(
			newSends(1, 0)[0],
			request(convo, alice, send(0, "before")),
			request(convo, alice, with("did:plc:without")), // has none
			request(convo, alice, with(carol)),
			request(convo, alice, send(1, "after")),
			request(convo, alice, conversation.Leave{Target: carol}),
			request(convo, alice, with(carol)), // used up
			request(convo, alice, send(2, "last")),
		)
		release()
		synctest.Wait()
		for i, c := range calls {
			if i == 2 || i == 6 {
				checkCode(t, c.err, conversation.KeyPackageNotFound)
				h.checkNotStored([]*call{c})
				continue
			}
			h.checkOK([]*call{c})
			h.checkStoredOnce([]*call{c})
		}
		if n := h.store.Calls(fakestore.Append); n != 7 { // first, before, without, carol, after+leave, carol again, last
			t.Errorf("%d appends, want 7", n)
		}
		if h.store.Calls(fakestore.Claim) != 1 {
			t.Error("claimed again because of a missing key package")
		}
	})
}

// Like any other refusal, KeyPackageNotFound is sent only under a trusted session.
func TestMissingKeyPackageReloadsUnderAnUntrustedSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.load()
		h.sessions.current.Load().untrusted.Store(true)
		r := request(convo, alice, conversation.AddMembers{
			DIDs: []string{carol}, KeyPackages: []conversation.KeyPackageRef{{DID: carol, Hash: make([]byte, 32)}},
		})
		_, err := h.reg.Execute(t.Context(), r)
		checkCode(t, err, conversation.KeyPackageNotFound)
		if n := h.store.Calls(fakestore.Claim); n != 2 {
			t.Errorf("%d claims, want a second one", n)
		}
	})
}
