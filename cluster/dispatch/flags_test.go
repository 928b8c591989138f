package dispatch_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"catbird/cluster/dispatch"
	"catbird/conversation"
	"catbird/test/fakestore"
)

func TestFlagDecidesThePath(t *testing.T) {
	tests := []struct {
		name    string
		flags   dispatch.Flags
		through func(convo string) bool // the actor
	}{
		{"off", off, func(string) bool { return false }},
		{"on", on, func(string) bool { return true }},
		{"half", dispatch.Flags{ActorSystem: true, RolloutPercent: 50}, dispatch.Flags{ActorSystem: true, RolloutPercent: 50}.Covers},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCluster(t)
				n := w.node("a", setup{flags: tt.flags, noNetwork: true})
				direct := 0
				for i := range 50 {
					id := convoID(i)
					w.store.Seed(id, alice)
					n.do(request(id, alice, send(0)))
					if n.reg.Has(id) != tt.through(id) {
						t.Errorf("%s: actor %v, want %v", id, n.reg.Has(id), tt.through(id))
					}
					if !tt.through(id) {
						direct++
						if w.ownerOf(id) != "" {
							t.Errorf("%s is claimed", id)
						}
					}
				}
				if got := w.store.Calls(fakestore.ExecuteDirect); got != direct {
					t.Errorf("%d changes took the direct path, want %d", got, direct)
				}
			})
		})
	}
}

// Turning actors off releases the conversations, which then run directly on the database.
func TestTurningActorsOffReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		n := w.node("a", setup{flags: on, noNetwork: true})
		for i := range 50 {
			w.store.Seed(convoID(i), alice)
			n.do(request(convoID(i), alice, send(0)))
		}
		half := dispatch.Flags{ActorSystem: true, RolloutPercent: 50}
		for _, f := range []dispatch.Flags{half, off} {
			if err := n.dispatcher.SetFlags(t.Context(), f); err != nil {
				t.Fatal(err)
			}
			if n.dispatcher.Flags() != f {
				t.Errorf("flags are %+v", n.dispatcher.Flags())
			}
			for i := range 50 {
				if held := w.ownerOf(convoID(i)) == "a"; held != f.Covers(convoID(i)) {
					t.Errorf("%+v: %s is claimed: %v", f, convoID(i), held)
				}
			}
		}
		n.do(request(convoID(0), alice, send(0)))
		if n.reg.Active() != 0 {
			t.Errorf("%d actors with the flag off", n.reg.Active())
		}
	})
}

func TestInvalidFlagsAreRejected(t *testing.T) {
	w := newCluster(t)
	n := w.node("a", setup{flags: on, noNetwork: true})
	if err := n.dispatcher.SetFlags(t.Context(), dispatch.Flags{RolloutPercent: 101}); err == nil {
		t.Error("accepted")
	}
	if n.dispatcher.Flags() != on {
		t.Errorf("flags are %+v", n.dispatcher.Flags())
	}
}

// Changing the flags under load fails no request, and every change is stored once.
func TestSetFlagsUnderLoad(t *testing.T) {
	w := newCluster(t)
	n := w.node("a", setup{flags: on, noNetwork: true})
	const convos = 10
	for i := range convos {
		w.store.Seed(convoID(i), alice)
	}
	var wg sync.WaitGroup
	var done atomic.Int64
	stop, goesOn := make(chan struct{}), make(chan struct{}, 1)
	for g := range 8 {
		wg.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-stop:
					return
				default:
				}
				r := request(convoID((g+i)%convos), alice, send(0))
				if _, err := n.try(r); err != nil {
					t.Errorf("a request failed: %v", err)
					return
				}
				w.checkStoredOnce(r)
				if done.Add(1)%20 == 0 {
					select {
					case goesOn <- struct{}{}:
					default:
					}
				}
			}
		})
	}
	for i := range 60 {
		f := []dispatch.Flags{off, on, {ActorSystem: true, RolloutPercent: 50}}[i%3]
		if err := n.dispatcher.SetFlags(context.Background(), f); err != nil {
			t.Error(err)
		}
		<-goesOn
	}
	close(stop)
	wg.Wait()
	var rows int64
	for i := range convos {
		if err := w.store.Check(convoID(i)); err != nil {
			t.Error(err)
		}
		rows += w.store.State(convoID(i)).Seq
	}
	if rows != done.Load() {
		t.Errorf("%d rows, %d acknowledged", rows, done.Load())
	}
}

// A conversation that this node has claimed is served by the actor even if actors are
// turned off. Here, the claim is left over from a lost response.
func TestOwnClaimGoesThroughTheActor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		n := w.node("a", setup{flags: off, noNetwork: true})
		if _, err := w.store.Claim(t.Context(), n.sessions.Current().ID(), []string{convo}); err != nil {
			t.Fatal(err)
		}
		n.do(request(convo, alice, send(0)))
		synctest.Wait()
		if w.ownerOf(convo) != "" || n.reg.Has(convo) {
			t.Error("the claim was not released although actors are off")
		}
		if _, fence := w.store.Owner(convo); fence != 2 {
			t.Errorf("fence %d, want 2: through the actor", fence)
		}
		n.do(request(convo, alice, conversation.Leave{Target: bob}))
		if w.store.Calls(fakestore.Claim) != 2 {
			t.Error("the actor was not released")
		}
	})
}
