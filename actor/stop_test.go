package actor

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/test/fakestore"
)

// If Stop is called under load, every request gets one response and is stored if and only if it
// succeeded. All claims are released.
func TestStopUnderLoad(t *testing.T) {
	store := fakestore.New()
	h := newHarnessWith(t, store, nil)
	const convos = 20
	for i := range convos {
		store.Seed(convoID(i), alice)
	}
	var wg sync.WaitGroup
	var served atomic.Int64
	begun := make(chan struct{}, 1)
	for g := range 16 {
		wg.Go(func() {
			for i := 0; ; i++ {
				r := request(convoID((g+i)%convos), alice, send(0, "x"))
				_, err := h.reg.Execute(context.Background(), r)
				n := store.Count(r.Convo, r.ID)
				switch {
				case err == nil && n == 1:
					if served.Add(1) == 500 {
						begun <- struct{}{}
					}
				case errors.Is(err, ErrClosed) && n == 0:
					return
				case errors.Is(err, ErrMoving) && n == 0:
				default:
					t.Errorf("error %v, stored %d times", err, n)
					return
				}
			}
		})
	}
	<-begun
	h.stop()
	for i := range convos {
		if h.hasClaim(convoID(i)) {
			t.Errorf("conversation %d is still claimed", i)
		}
	}
	if h.reg.Active() != 0 {
		t.Errorf("%d actors are left, want 0", h.reg.Active())
	}
	wg.Wait()
	var rows int64
	for i := range convos {
		if err := store.Check(convoID(i)); err != nil {
			t.Error(err)
		}
		rows += store.State(convoID(i)).Seq
	}
	if rows != served.Load() {
		t.Errorf("%d rows, %d acknowledged", rows, served.Load())
	}
}

// Requests that wait in a mailbox when Stop is called are processed.
func TestStopProcessesWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		release := h.holdAppend()
		calls := h.start(newSends(5, 0)...)
		stopped := make(chan error)
		go func() { stopped <- h.reg.Stop(context.Background()) }()
		synctest.Wait()
		if _, err := h.reg.Execute(t.Context(), newSends(1, 0)[0]); !errors.Is(err, ErrClosed) {
			t.Errorf("error %v, want %v", err, ErrClosed)
		}
		release()
		if err := <-stopped; err != nil {
			t.Error(err)
		}
		h.checkOK(calls)
		h.checkStoredOnce(calls)
		if h.hasClaim(convo) {
			t.Error("still claimed")
		}
	})
}

func TestStopIsBoundedByItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHarness(t, nil)
		h.store.Seed("beef", alice)
		h.do(request("beef", alice, send(0, "x")))
		hold := make(chan struct{})
		h.store.SetFaults(func(fakestore.Call) fakestore.Fault { return fakestore.Fault{Hold: hold} })
		calls := h.start(newSends(1, 0)...)
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		begin := time.Now()
		if err := h.reg.Stop(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want %v", err, context.DeadlineExceeded)
		}
		if took := time.Since(begin); took > time.Second {
			t.Errorf("took %v, want at most %v", took, time.Second)
		}
		close(hold)
		synctest.Wait() // synctest and goleak also check that no goroutine is left
		if !calls[0].done.Load() {
			t.Error("a request got no response")
		}
	})
}

func TestStoppedRegistryRejectsRequests(t *testing.T) {
	h := newHarness(t, nil)
	h.do(newSends(1, 0)[0])
	h.stop()
	h.stop()
	if _, err := h.reg.Execute(t.Context(), newSends(1, 0)[0]); !errors.Is(err, ErrClosed) {
		t.Errorf("Execute: %v, want %v", err, ErrClosed)
	}
	if err := h.reg.Load(t.Context(), convo); !errors.Is(err, ErrClosed) {
		t.Errorf("Load: %v, want %v", err, ErrClosed)
	}
	if _, _, ok := h.reg.Epoch(convo, alice); ok {
		t.Error("an epoch can be read from memory after Stop")
	}
}
