package actor

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

// panickingCommand panics when it is decided.
type panickingCommand struct{ conversation.Command }

func (panickingCommand) Op() conversation.Op { return conversation.OpSend }
func (panickingCommand) Size() int           { return 1 }

func panickingRequest() *conversation.Request {
	return &conversation.Request{ID: newID(), Convo: convo, Caller: alice, Command: panickingCommand{}}
}

// A panic stops the actor. Waiting requests fail and are not stored. After a delay, a
// new actor loads the conversation.
func TestPanicRestartsTheActor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		first := h.start(newSends(1, 0)...)
		batch := h.start(request(convo, alice, commit()), panickingRequest(), request(convo, alice, send(1, "x")))
		release()
		synctest.Wait()
		h.checkOK(first)
		for _, c := range batch {
			checkCode(t, c.err, conversation.Unavailable)
			if errors.Is(c.err, persistence.ErrOutcomeUnknown) {
				t.Error("unknown outcome, although nothing was sent")
			}
		}
		h.checkNotStored(batch)
		if h.reg.Has(convo) || h.hasClaim(convo) {
			t.Error("the actor was not stopped")
		}
		if h.logs.count("Actor crashed") != 1 {
			t.Error("the crash was not logged")
		}
		_, err := h.reg.Execute(t.Context(), newSends(1, 0)[0])
		checkCode(t, err, conversation.Unavailable) // not restarted yet
		advance(firstBackoff)
		h.do(newSends(1, 0)[0])
		if _, fence := h.store.Owner(convo); fence != 2 {
			t.Errorf("fence %d, want 2: loaded again", fence)
		}
	})
}

// A panic outside of the store is handled, too: here, in the check of the session
// before a refusal is sent.
func TestPanicInASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.do(newSends(1, 0)[0])
		h.sessions.current.Load().panics.Store(true)
		_, err := h.reg.Execute(t.Context(), newSends(1, 5)[0]) // the wrong epoch
		checkCode(t, err, conversation.Unavailable)
		h.sessions.current.Load().panics.Store(false)
		advance(firstBackoff)
		h.do(newSends(1, 0)[0])
	})
}

// The delay doubles. After five crashes in a minute, the conversation is unavailable
// until the minute has passed.
func TestRestartsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		begin := time.Now()
		allowed := func() bool {
			_, err := h.reg.Execute(t.Context(), newSends(1, 0)[0])
			if err != nil {
				checkCode(t, err, conversation.Unavailable)
			}
			return err == nil
		}
		for _, backoff := range []time.Duration{100, 200, 400, 800} {
			_, err := h.reg.Execute(t.Context(), panickingRequest())
			checkCode(t, err, conversation.Unavailable)
			advance(backoff*time.Millisecond - 1)
			if allowed() {
				t.Fatalf("restarted before %d ms had passed", backoff)
			}
			advance(1)
			if !allowed() {
				t.Fatalf("not restarted after %d ms", backoff)
			}
		}
		_, err := h.reg.Execute(t.Context(), panickingRequest())
		checkCode(t, err, conversation.Unavailable)
		advance(time.Until(begin.Add(crashWindow)) - 1)
		if allowed() {
			t.Error("restarted too often within the window")
		}
		advance(1)
		if !allowed() {
			t.Error("not restarted after the window")
		}
		h.store.Seed("beef", alice)
		h.do(request("beef", alice, send(0, "other conversations are available")))
	})
}

// If the store panics repeatedly, the actor stops. A change that may have been
// stored has an unknown outcome. (TestLostAppendResponseStoresEverythingOnce
// covers a single panic.)
func TestPanicInTheStore(t *testing.T) {
	tests := []struct {
		op      fakestore.Op
		unknown bool
	}{{fakestore.Append, true}, {fakestore.Peek, false}, {fakestore.Claim, false}, {fakestore.Lookup, false}}
	for _, tt := range tests {
		t.Run(string(tt.op), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				h.store.FailAlways(tt.op, fakestore.Fault{Kind: fakestore.PanicsBefore})
				r := keyedRequest(convo, alice, "k", send(0, "x"))
				r.Retry = tt.op == fakestore.Lookup
				h.loadWith(tt.op)
				calls := h.start(r)
				if errors.Is(calls[0].err, persistence.ErrOutcomeUnknown) != tt.unknown {
					t.Errorf("error %v, want unknown: %v", calls[0].err, tt.unknown)
				}
				checkCode(t, calls[0].err, conversation.Unavailable)
				if h.logs.count("Actor crashed") != 1 || h.logs.count("the store panicked") == 0 {
					t.Error("the crash was not logged")
				}
				h.store.SetFaults(nil)
				_, err := h.reg.Execute(t.Context(), keyedRequest(convo, alice, "k", send(0, "x")))
				checkCode(t, err, conversation.Unavailable) // not restarted yet
				advance(firstBackoff)
				h.do(keyedRequest(convo, alice, "k", send(0, "x")))
			})
		})
	}
}

// If loading one conversation panics, others that were loaded with it are served.
func TestPanicOfOneClaimDoesNotFailOthers(t *testing.T) {
	for _, op := range []fakestore.Op{fakestore.Peek, fakestore.Claim} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t, nil)
			hold := make(chan struct{})
			h.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
				switch {
				case c.Op != op:
					return fakestore.Fault{}
				case slices.Contains(c.Convos, convoID(7)):
					return fakestore.Fault{Kind: fakestore.PanicsBefore}
				}
				return fakestore.Fault{Hold: hold}
			})
			calls := h.start(h.firstSends(10, op)...)
			close(hold)
			synctest.Wait()
			for i, c := range calls {
				if i == 7 {
					checkCode(t, c.err, conversation.Unavailable)
				} else if c.err != nil {
					t.Errorf("%s of conversation %d: %v", op, i, c.err)
				}
			}
		})
	}
}

// If the store panics while claims are released, callers still return.
func TestPanicWhileReleasing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.IdleTimeout = time.Minute })
		h.do(newSends(1, 0)[0])
		h.store.Fail(fakestore.Release, fakestore.Fault{Kind: fakestore.PanicsBefore})
		advance(2 * time.Minute)
		if h.reg.Has(convo) {
			t.Fatal("not released")
		}
		h.do(newSends(1, 0)[0])
		synctest.Wait() // an actor that is still busy releases itself, and its error does not reach the caller
		h.store.Fail(fakestore.Release, fakestore.Fault{Kind: fakestore.PanicsAfter})
		if err := h.reg.ReleaseWhere(context.Background(), func(string) bool { return true }); !errors.Is(err, persistence.ErrOutcomeUnknown) {
			t.Errorf("error %v, want %v", err, persistence.ErrOutcomeUnknown)
		}
		h.do(newSends(1, 0)[0])
	})
}

func TestBackoffForgetsOldCrashes(t *testing.T) {
	s := crashBackoff{crashes: map[string]*crashHistory{}}
	now := time.Now()
	for i := range maxCrashHistories + 100 {
		s.record(convoID(i), now)
	}
	if n := len(s.crashes); n > maxCrashHistories {
		t.Errorf("%d conversations remembered, want at most %d", n, maxCrashHistories)
	}
	for i := 0; len(s.crashes) < maxCrashHistories; i++ {
		s.record(convoID(2*maxCrashHistories+i), now)
	}
	s.record("beef", now.Add(2*crashWindow))
	if n := len(s.crashes); n != 1 {
		t.Errorf("%d conversations remembered after their window, want 1", n)
	}
}
