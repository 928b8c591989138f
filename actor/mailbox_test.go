package actor

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

func TestFullMailboxRejectsImmediately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.MailboxSize = 4 })
		release := h.holdAppend()
		calls := h.start(newSends(5, 0)...) // one in progress, four in the mailbox
		begin := time.Now()
		_, err := h.reg.Execute(t.Context(), newSends(1, 0)[0])
		checkCode(t, err, conversation.MailboxFull)
		if took := time.Since(begin); took != 0 {
			t.Errorf("refusing took %v, want 0", took)
		}
		release()
		h.checkOK(calls)
		h.checkStoredOnce(calls)
		h.do(newSends(1, 0)[0]) // there is room again
	})
}

// A mailbox is bounded in bytes as well. A message that is larger than the bound is
// accepted if the mailbox is empty.
func TestMailboxIsBoundedInBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.MailboxBytes = 10_000 })
		release := h.holdAppend()
		big := func() *conversation.Request { return request(convo, alice, send(0, strings.Repeat("x", 9_000))) }
		calls := h.start(newSends(1, 0)[0], big())
		_, err := h.reg.Execute(t.Context(), big())
		checkCode(t, err, conversation.MailboxFull)
		release()
		h.checkOK(calls)
		h.do(request(convo, alice, send(0, strings.Repeat("x", 20_000))))
	})
}

// The requests of the whole node are bounded as well.
func TestNodeIsBounded(t *testing.T) {
	for name, change := range map[string]func(*Config){
		"in number": func(c *Config) { c.NodeMessages = 3 },
		"in bytes":  func(c *Config) { c.NodeBytes = 3 * conversation.Send{Ciphertext: []byte("message 0")}.Size() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, change)
				h.store.Seed("beef", alice)
				release := h.holdAppend()
				calls := h.start(newSends(3, 0)...)
				_, err := h.reg.Execute(t.Context(), request("beef", alice, send(0, "message 0")))
				checkCode(t, err, conversation.Overloaded)
				release()
				h.checkOK(calls)
				h.do(request("beef", alice, send(0, "message 0")))
			})
		})
	}
}

// A request is no longer counted as in flight after it ends, whatever its outcome.
func TestInFlightReturnsToZero(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.MailboxSize = 2 })
		release := h.holdAppend()
		calls := h.start(newSends(2, 0)...)
		ctx, cancel := context.WithCancel(t.Context())
		canceled := h.startWith(ctx, newSends(1, 0)...)
		full := h.start(newSends(1, 0)...)
		cancel()
		synctest.Wait()
		if !canceled[0].done.Load() || !full[0].done.Load() {
			t.Fatal("a request is still waiting")
		}
		release()
		h.checkOK(calls)
		_, err := h.reg.Execute(t.Context(), request("0000", alice, send(0, "x")))
		checkCode(t, err, conversation.ConvoNotFound)
		synctest.Wait()
		if n, b, q := h.reg.inFlight.messages.Load(), h.reg.inFlight.bytes.Load(), h.reg.queued.Load(); n != 0 || b != 0 || q != 0 {
			t.Errorf("%d messages, %d bytes, %d queued; want 0 each", n, b, q)
		}
	})
}

// If a request is canceled while it waits in the mailbox, nothing is stored.
func TestCancelBeforeProcessingStoresNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		calls := h.start(newSends(1, 0)...)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		late := h.startWith(ctx, newSends(3, 0)...)
		advance(time.Second)
		for _, c := range late {
			if !c.done.Load() || !errors.Is(c.err, context.DeadlineExceeded) || errors.Is(c.err, persistence.ErrOutcomeUnknown) {
				t.Errorf("done %v, error %v; want the deadline, without an unknown outcome", c.done.Load(), c.err)
			}
		}
		release()
		h.checkOK(calls)
		h.do(newSends(1, 0)[0])
		h.checkNotStored(late)
	})
}

func TestCancelWhileProcessingIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		calls := h.startWith(ctx, newSends(1, 0)...)
		advance(time.Second)
		if err := calls[0].err; !errors.Is(err, persistence.ErrOutcomeUnknown) || !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want an unknown outcome and the deadline", err)
		}
		release()
		synctest.Wait()
		h.checkStoredOnce(calls)
	})
}

func TestCanceledRequestIsNotProcessed(t *testing.T) {
	h := newHarness(t, nil)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	r := newSends(1, 0)[0]
	if _, err := h.reg.Execute(ctx, r); !errors.Is(err, context.Canceled) || errors.Is(err, persistence.ErrOutcomeUnknown) {
		t.Errorf("error %v, want canceled", err)
	}
	h.do(newSends(1, 0)[0])
	if n := h.store.Count(convo, r.ID); n != 0 {
		t.Errorf("stored %d times, want 0", n)
	}
}

// An actor does not process a message whose sender is about to return.
func TestCanceledMessageDoesNotBegin(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	var n inFlight
	m := newMessage(ctx, newSends(1, 0)[0])
	if !n.add(m) {
		t.Fatal("no room on an idle node")
	}
	cancel()
	if m.begin() || n.messages.Load() != 0 || n.bytes.Load() != 0 {
		t.Errorf("the canceled message was begun or is still counted: %d in flight, want 0", n.messages.Load())
	}
}

// Everything that is queued during an append is stored by the next one.
func TestWaitingRequestsShareAnAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		calls := h.start(newSends(101, 0)...)
		release()
		h.checkOK(calls)
		h.checkStoredOnce(calls)
		for i, c := range calls {
			if c.res.Seq != int64(i+1) || c.res.ID != c.req.ID {
				t.Errorf("request %d got %+v", i, c.res)
			}
		}
		if n := h.store.Calls(fakestore.Append); n != 2 {
			t.Errorf("%d appends, want 2", n)
		}
	})
}

// Writes of different conversations share a transaction.
func TestManyActorsShareATransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		hold := make(chan struct{})
		h.store.FailAlways(fakestore.Append, fakestore.Fault{Hold: hold})
		var rs []*conversation.Request
		for i := range 20 {
			id := convoID(i)
			h.store.Seed(id, alice)
			rs = append(rs, request(id, alice, send(0, "x")))
		}
		calls := h.start(rs...)
		close(hold)
		h.checkOK(calls)
		h.checkStoredOnce(calls)
		if n := h.store.Calls(fakestore.Append); n != 3 { // the first two alone, and then all others
			t.Errorf("%d transactions for 20 conversations, want 3", n)
		}
		if n := h.store.Calls(fakestore.Claim); n > 20 {
			t.Errorf("%d claims, want at most 20", n)
		}
	})
}

// loadWith makes new actors begin with a claim if that is op. They peek only under a trusted session.
func (h *harness) loadWith(op fakestore.Op) {
	h.sessions.current.Load().untrusted.Store(op == fakestore.Claim)
}

// firstSends returns a message for each of n new conversations, which op will load: a peek, or a claim.
func (h *harness) firstSends(n int, op fakestore.Op) []*conversation.Request {
	h.loadWith(op)
	rs := make([]*conversation.Request, n)
	for i := range rs {
		h.store.Seed(convoID(i), alice)
		rs[i] = request(convoID(i), alice, send(0, "x"))
	}
	return rs
}

// Conversations that are loaded at the same time are read or claimed together.
func TestManyLoadsShareAClaim(t *testing.T) {
	for _, op := range []fakestore.Op{fakestore.Peek, fakestore.Claim} {
		synctest.Test(t, func(t *testing.T) {
			h := newHarness(t, nil)
			hold := make(chan struct{})
			h.store.FailAlways(op, fakestore.Fault{Hold: hold})
			calls := h.start(h.firstSends(50, op)...)
			close(hold)
			h.checkOK(calls)
			if n := h.store.Calls(op); n != 3 {
				t.Errorf("%d calls of %s, want 3", n, op)
			}
		})
	}
}

// A transaction has at most 1,024 rows and 4 MiB, unless a single write is larger.
func TestTransactionsAreBounded(t *testing.T) {
	var fifty []string
	for i := range 50 {
		fifty = append(fifty, testDID(i))
	}
	tests := []struct {
		name      string
		command   conversation.Command
		maxWrites int // writes in a transaction
	}{
		{"bytes", send(0, strings.Repeat("x", 900<<10)), 4},
		{"rows", conversation.AddMembers{DIDs: fifty, Welcome: []byte("w")}, 10}, // 101 rows each
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newHarness(t, nil)
				hold := make(chan struct{})
				sizes := make(chan int, 1000)
				var waiting []*conversation.Request
				for i := range 30 {
					h.store.Seed(convoID(i), alice)
					h.do(request(convoID(i), alice, send(0, "x")))
					waiting = append(waiting, request(convoID(i), alice, tt.command))
				}
				h.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
					if c.Op != fakestore.Append {
						return fakestore.Fault{}
					}
					sizes <- len(c.Convos)
					return fakestore.Fault{Hold: hold}
				})
				calls := h.start(newSends(1, 0)[0]) // keeps the worker busy
				calls = append(calls, h.start(waiting...)...)
				close(hold)
				h.checkOK(calls)
				h.checkStoredOnce(calls)
				close(sizes)
				maxWrites := 0
				for n := range sizes {
					maxWrites = max(maxWrites, n)
				}
				if maxWrites != tt.maxWrites {
					t.Errorf("%d writes in the largest transaction, want %d", maxWrites, tt.maxWrites)
				}
			})
		})
	}
}

// The batch of one conversation has at most 1,024 rows, too.
func TestBatchIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.MailboxSize = 5000 })
		release := h.holdAppend()
		calls := h.start(newSends(2100, 0)...)
		release()
		h.checkOK(calls)
		if n := h.store.Calls(fakestore.Append); n != 4 { // 1, 1,024, 1,024, 51
			t.Errorf("%d appends, want 4", n)
		}
	})
}

// Small writes do not wait for large ones.
func TestLargeWritesDoNotDelaySmallOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		hold := make(chan struct{})
		h.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.Append && strings.HasPrefix(c.Convos[0], "1a") {
				return fakestore.Fault{Hold: hold}
			}
			return fakestore.Fault{}
		})
		var large []*conversation.Request
		for _, id := range []string{"1a00", "1a01", "1a02"} {
			h.store.Seed(id, alice)
			large = append(large, request(id, alice, send(0, strings.Repeat("x", 2<<20))))
		}
		calls := h.start(large...)
		for range 10 {
			h.do(newSends(1, 0)[0])
		}
		for _, c := range calls {
			if c.done.Load() {
				t.Error("a large write was not blocked")
			}
		}
		close(hold)
		h.checkOK(calls)
	})
}
