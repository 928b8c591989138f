package actor

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

func TestIdleActorsAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.IdleTimeout = 10 * time.Minute })
		h.store.Seed("beef", alice)
		h.do(request("beef", alice, send(0, "x")))
		h.do(newSends(1, 0)[0])
		advance(6 * time.Minute)
		if e := h.epoch(); e != 0 { // reading counts as use
			t.Fatalf("epoch %d, want 0", e)
		}
		advance(6 * time.Minute)
		if h.reg.Has("beef") || h.hasClaim("beef") {
			t.Error("an idle actor was not released")
		}
		if !h.reg.Has(convo) || !h.hasClaim(convo) {
			t.Error("an actor in use was released")
		}
		h.do(request("beef", alice, send(0, "x")))
	})
}

// The state is dropped from memory before the claim is released.
func TestStateIsDroppedBeforeTheClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.do(newSends(1, 0)[0])
		released := 0
		a := h.reg.find(convo) // like a slow reader
		h.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.Release {
				released++
				if s := a.snap.Load(); s != nil && !s.pending {
					t.Errorf("epoch %d can be read while the claim is being released", s.state.Epoch)
				}
			}
			return fakestore.Fault{}
		})
		if err := h.reg.ReleaseClaim(t.Context(), convo); err != nil {
			t.Fatal(err)
		}
		if released != 1 {
			t.Errorf("%d releases, want 1", released)
		}
	})
}

func TestLeastRecentlyUsedAreEvicted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.MaxActors = 4 })
		use := func(i int) {
			h.do(request(convoID(i), alice, send(0, "x")))
			advance(time.Second)
		}
		for i := range 6 {
			h.store.Seed(convoID(i), alice)
		}
		for _, i := range []int{0, 1, 2, 3, 0, 4} {
			use(i)
		}
		h.reg.Epoch(convoID(2), alice)
		use(5)
		for i, want := range []bool{true, false, true, false, true, true} {
			if h.reg.Has(convoID(i)) != want || h.hasClaim(convoID(i)) != want {
				t.Errorf("conversation %d: in memory %v, claimed %v; want %v", i, h.reg.Has(convoID(i)), h.hasClaim(convoID(i)), want)
			}
		}
	})
}

// MaxActors is never exceeded, however many requests arrive concurrently.
func TestMaxActorsIsNeverExceeded(t *testing.T) {
	const maxActors, convos = 16, 200
	h := newHarness(t, func(c *Config) { c.MaxActors = maxActors })
	for i := range convos {
		h.store.Seed(convoID(i), alice)
	}
	var peak atomic.Int64
	check := func() {
		for n := int64(h.reg.Active()); n > peak.Load(); {
			peak.Store(n)
		}
	}
	var wg sync.WaitGroup
	var ok, overloaded atomic.Int64
	for g := range 16 {
		wg.Go(func() {
			rnd := rand.New(rand.NewPCG(uint64(g), 0))
			for range 100 {
				_, err := h.reg.Execute(t.Context(), request(convoID(rnd.IntN(convos)), alice, send(0, "x")))
				switch {
				case err == nil:
					ok.Add(1)
				case conversation.CodeOf(err) == conversation.Overloaded:
					overloaded.Add(1)
				default:
					t.Error(err)
				}
				check()
			}
		})
	}
	wg.Wait()
	if n := peak.Load(); n > maxActors {
		t.Errorf("%d actors at the same time, want at most %d", n, maxActors)
	}
	if ok.Load() < 16*100*9/10 {
		t.Errorf("only %d of %d were served, %d overloaded", ok.Load(), 16*100, overloaded.Load())
	}
	for i := range convos {
		if err := h.store.Check(convoID(i)); err != nil {
			t.Error(err)
		}
	}
}

// If several requests need the last slot, one gets it.
func TestLastSlotIsReservedOnce(t *testing.T) {
	h := newHarness(t, func(c *Config) { c.MaxActors = 8; c.Logger = slog.New(slog.DiscardHandler) })
	for range 2000 {
		h.reg.count.Store(7)
		var won atomic.Int64
		var wg sync.WaitGroup
		gate := make(chan struct{})
		for range 4 {
			wg.Go(func() {
				<-gate
				if h.reg.reserveSlot() == nil {
					won.Add(1)
				}
			})
		}
		close(gate)
		wg.Wait()
		if n := h.reg.count.Load(); n != 8 || won.Load() != 1 {
			t.Fatalf("%d got the last slot, %d slots are taken", won.Load(), n)
		}
	}
	h.reg.count.Store(0)
}

// If all actors are busy, a request for another conversation fails immediately.
func TestNoIdleActorToEvictIsOverloaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.MaxActors = 1 })
		h.store.Seed("beef", alice)
		release := h.holdAppend()
		calls := h.start(newSends(1, 0)...)
		_, err := h.reg.Execute(t.Context(), request("beef", alice, send(0, "x")))
		checkCode(t, err, conversation.Overloaded)
		release()
		h.checkOK(calls)
		synctest.Wait() // until the actor is idle
		h.do(request("beef", alice, send(0, "x")))
		if h.reg.Has(convo) || h.hasClaim(convo) {
			t.Error("the idle actor was not evicted")
		}
	})
}

// An actor whose only request was canceled before it was loaded can be evicted.
func TestActorThatNeverLoadedIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.MaxActors = 1; c.IdleTimeout = time.Minute })
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		canceled := h.startWith(ctx, newSends(1, 0)...)
		if !canceled[0].done.Load() || !h.reg.Has(convo) {
			t.Fatal("the setup did not produce the expected state")
		}
		h.store.Seed("beef", alice)
		h.do(request("beef", alice, send(0, "x"))) // evicts it
		h.startWith(ctx, request("beef", alice, send(0, "x")))
		advance(2 * time.Minute)
		if n := h.reg.Active(); n != 0 {
			t.Errorf("%d actors are left, want 0", n)
		}
	})
}

// An idle actor has no goroutine.
func TestIdleActorsHaveNoGoroutine(t *testing.T) {
	const n = 10_000
	h := newQuietHarness(t, nil)
	for i := range n {
		h.store.Seed(convoID(i), alice)
	}
	before := runtime.NumGoroutine()
	loadConversations(t, h, n)
	for i := range n / 100 { // some have also processed a request
		h.do(request(convoID(i*100), alice, send(0, "x")))
	}
	if h.reg.Active() != n {
		t.Fatalf("%d actors, want %v", h.reg.Active(), n)
	}
	if now := runtime.NumGoroutine(); now > before+10 {
		t.Errorf("%d goroutines with %d idle actors, %d without", now, n, before)
	}
}

// When a conversation is released, the current batch is finished, and requests that
// wait or arrive later are rejected with ErrMoving.
func TestReleaseFinishesTheBatchAndRejectsTheRest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.load()
		release := h.holdAppend()
		inProgress := h.start(newSends(1, 0)...)
		waiting := h.start(newSends(3, 0)...)
		released := make(chan error)
		go func() { released <- h.reg.ReleaseWhere(context.Background(), func(string) bool { return true }) }()
		synctest.Wait()
		late := h.start(newSends(1, 0)...)
		for _, c := range append(waiting, late...) {
			if !c.done.Load() || !errors.Is(c.err, ErrMoving) || errors.Is(c.err, persistence.ErrOutcomeUnknown) {
				t.Errorf("done %v, error %v; want %v", c.done.Load(), c.err, ErrMoving)
			}
		}
		if inProgress[0].done.Load() || !h.hasClaim(convo) {
			t.Error("released in the middle of a batch")
		}
		release()
		if err := <-released; err != nil {
			t.Error(err)
		}
		h.checkOK(inProgress)
		h.checkStoredOnce(inProgress)
		h.checkNotStored(append(waiting, late...))
		if h.reg.Has(convo) || h.hasClaim(convo) {
			t.Error("the conversation was not released")
		}
	})
}

func TestReleaseStopsWaitingWithItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		calls := h.start(newSends(1, 0)...)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := h.reg.ReleaseClaim(ctx, convo); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want %v", err, context.DeadlineExceeded)
		}
		release()
		h.checkOK(calls)
		synctest.Wait()
		if h.reg.Has(convo) || h.hasClaim(convo) {
			t.Error("the conversation was not released after its batch")
		}
	})
}

// When a release races with new requests, every request gets a response, and is
// stored if and only if it succeeded.
func TestReleaseRacesWithEnqueue(t *testing.T) {
	h := newHarness(t, nil)
	var wg sync.WaitGroup
	stop := make(chan struct{})
	var stored, moved atomic.Int64
	for g := range 8 {
		wg.Go(func() {
			for range 200 {
				r := request(convo, []string{alice, bob}[g%2], send(0, "x"))
				_, err := h.reg.Execute(t.Context(), r)
				n := h.store.Count(convo, r.ID)
				switch {
				case err == nil && n == 1:
					stored.Add(1)
				case errors.Is(err, ErrMoving) && n == 0:
					moved.Add(1)
				default:
					t.Errorf("error %v, stored %d times", err, n)
				}
			}
		})
	}
	var releasers sync.WaitGroup
	releasers.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
			}
			if err := h.reg.ReleaseWhere(t.Context(), func(string) bool { return true }); err != nil {
				t.Error(err)
			}
		}
	})
	wg.Wait()
	close(stop)
	releasers.Wait()
	if got := h.store.State(convo).Seq; got != stored.Load() {
		t.Errorf("%d rows, %d successful requests", got, stored.Load())
	}
	if stored.Load() == 0 {
		t.Error("nothing was stored")
	}
}

// If UsesActor returns false, an actor is released as soon as it is idle.
func TestIdleActorIsReleasedIfActorsAreOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var keep atomic.Bool
		h := newHarness(t, func(c *Config) { c.UsesActor = func(string) bool { return keep.Load() } })
		h.do(newSends(1, 0)[0])
		synctest.Wait()
		if h.reg.Has(convo) || h.hasClaim(convo) {
			t.Error("the conversation was not released")
		}
		keep.Store(true)
		h.do(newSends(1, 0)[0])
		synctest.Wait()
		if !h.reg.Has(convo) || !h.hasClaim(convo) {
			t.Error("the actor was released, although UsesActor returns true")
		}
	})
}

// A claim without an actor, left over from a lost response, can be released.
func TestReleaseClaimWithoutAnActor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.store.Fail(fakestore.Claim, fakestore.Fault{Kind: fakestore.RunsLater})
		if err := h.reg.Load(t.Context(), convo); !errors.Is(err, persistence.ErrUnavailable) {
			t.Fatalf("error %v, want %v", err, persistence.ErrUnavailable)
		}
		h.store.Wait()
		if h.reg.Has(convo) || !h.hasClaim(convo) {
			t.Fatal("the setup did not produce the expected state")
		}
		if err := h.reg.ReleaseClaim(t.Context(), convo); err != nil {
			t.Error(err)
		}
		if h.hasClaim(convo) {
			t.Error("the claim was not released")
		}
		h.claimElsewhere(convo)
		if err := h.reg.ReleaseClaim(t.Context(), convo); err != nil {
			t.Errorf("owned by another node: error %v, want none", err)
		}
		if err := h.reg.ReleaseClaim(t.Context(), "0000"); err != nil {
			t.Errorf("no such conversation: error %v, want none", err)
		}
	})
}

// An actor whose state was invalidated still has its claim, and releases it.
func TestClaimOfInvalidStateIsReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, func(c *Config) { c.IdleTimeout = time.Minute })
		r := newSends(1, 0)[0]
		h.store.RejectChange(r.ID)
		_, err := h.reg.Execute(t.Context(), r)
		checkCode(t, err, conversation.InternalServerError)
		if !h.hasClaim(convo) {
			t.Fatal("the setup did not produce the expected state")
		}
		advance(2 * time.Minute)
		if h.hasClaim(convo) || h.reg.Has(convo) {
			t.Error("the claim was not released")
		}
	})
}

func TestList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		for i := range 5 {
			id := fmt.Sprintf("%02x", i)
			h.store.Seed(id, alice)
			h.do(request(id, alice, commit()))
		}
		release := h.holdAppend()
		calls := h.start(request("02", alice, send(1, "in progress")), request("02", alice, send(1, "waits")))
		const idle = 4 * time.Second
		advance(idle)
		var got []string
		for cursor, pages := "", 0; ; pages++ {
			page, next := h.reg.List(2, cursor)
			for _, i := range page {
				got = append(got, i.Convo)
				want := Info{Convo: i.Convo, Epoch: 1, Seq: 1, Fence: 1, Idle: idle, Trusted: true}
				if i.Convo == "02" {
					want.Mailbox = 1
				}
				if i != want {
					t.Errorf("%+v, want %+v", i, want)
				}
			}
			if cursor = next; cursor == "" {
				if pages != 2 {
					t.Errorf("%d pages, want 3", pages+1)
				}
				break
			}
		}
		if fmt.Sprint(got) != "[00 01 02 03 04]" {
			t.Errorf("listed %v", got)
		}
		release()
		h.checkOK(calls)
	})
}

// When a session has ended, the state that was loaded under it is dropped, and no other.
func TestDropSessionDropsOnlyItsActors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		old := h.sessions.current.Load()
		h.do(request(convo, alice, send(0, "one")))
		if !h.reg.Has(convo) {
			t.Fatal("not in memory")
		}
		if err := h.store.EndSession(t.Context(), old.id); err != nil {
			t.Fatal(err)
		}
		h.newSession()
		synctest.Wait() // until the actor is idle
		h.reg.DropSession(old)
		if h.reg.Has(convo) {
			t.Error("still in memory after its session has ended")
		}
		h.do(request(convo, alice, send(0, "two")))
		synctest.Wait()
		h.reg.DropSession(old)
		if !h.reg.Has(convo) {
			t.Error("an actor of the new session was dropped")
		}
	})
}
