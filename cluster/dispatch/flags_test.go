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
		name      string
		flags     dispatch.Flags
		usesActor func(convo string) bool
	}{
		{"off", actorsOff, func(string) bool { return false }},
		{"on", actorsOn, func(string) bool { return true }},
		{"half", dispatch.Flags{ActorSystem: true, RolloutPercent: 50}, dispatch.Flags{ActorSystem: true, RolloutPercent: 50}.Covers},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc := newCluster(t)
				n := tc.startNode("a", nodeOptions{flags: tt.flags, noNetwork: true})
				direct := 0
				for i := range 50 {
					id := convoID(i)
					tc.store.Seed(id, alice)
					n.do(request(id, alice, send(0)))
					if n.reg.Has(id) != tt.usesActor(id) {
						t.Errorf("%s: actor %v, want %v", id, n.reg.Has(id), tt.usesActor(id))
					}
					if !tt.usesActor(id) {
						direct++
						if tc.ownerOf(id) != "" {
							t.Errorf("%s is claimed", id)
						}
					}
				}
				if got := tc.store.Calls(fakestore.ExecuteDirect); got != direct {
					t.Errorf("%d changes took the direct path, want %d", got, direct)
				}
			})
		})
	}
}

// Turning actors off releases the conversations, which then run directly on the database.
func TestTurningActorsOffReleases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		n := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true})
		for i := range 50 {
			tc.store.Seed(convoID(i), alice)
			n.do(request(convoID(i), alice, send(0)))
		}
		half := dispatch.Flags{ActorSystem: true, RolloutPercent: 50}
		for _, f := range []dispatch.Flags{half, actorsOff} {
			if err := n.dispatcher.SetFlags(t.Context(), f); err != nil {
				t.Fatal(err)
			}
			if n.dispatcher.Flags() != f {
				t.Errorf("flags are %+v, want %v", n.dispatcher.Flags(), f)
			}
			for i := range 50 {
				if held := tc.ownerOf(convoID(i)) == "a"; held != f.Covers(convoID(i)) {
					t.Errorf("%+v: %s is claimed: %v", f, convoID(i), held)
				}
			}
		}
		n.do(request(convoID(0), alice, send(0)))
		if n.reg.Active() != 0 {
			t.Errorf("%d actors with the flag off, want 0", n.reg.Active())
		}
	})
}

func TestInvalidFlagsAreRejected(t *testing.T) {
	tc := newCluster(t)
	n := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true})
	if err := n.dispatcher.SetFlags(t.Context(), dispatch.Flags{RolloutPercent: 101}); err == nil {
		t.Error("SetFlags accepted a percentage of 101")
	}
	if n.dispatcher.Flags() != actorsOn {
		t.Errorf("flags are %+v, want %v", n.dispatcher.Flags(), actorsOn)
	}
}

// Changing the flags under load fails no request, and every change is stored once.
func TestSetFlagsUnderLoad(t *testing.T) {
	tc := newCluster(t)
	n := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true})
	const convos = 10
	for i := range convos {
		tc.store.Seed(convoID(i), alice)
	}
	var wg sync.WaitGroup
	var done atomic.Int64
	stop, progress := make(chan struct{}), make(chan struct{}, 1)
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
				tc.checkStoredOnce(r)
				if done.Add(1)%20 == 0 {
					select {
					case progress <- struct{}{}:
					default:
					}
				}
			}
		})
	}
	for i := range 60 {
		f := []dispatch.Flags{actorsOff, actorsOn, {ActorSystem: true, RolloutPercent: 50}}[i%3]
		if err := n.dispatcher.SetFlags(context.Background(), f); err != nil {
			t.Error(err)
		}
		<-progress
	}
	close(stop)
	wg.Wait()
	var rows int64
	for i := range convos {
		if err := tc.store.Check(convoID(i)); err != nil {
			t.Error(err)
		}
		rows += tc.store.State(convoID(i)).Seq
	}
	if rows != done.Load() {
		t.Errorf("%d rows, %d acknowledged", rows, done.Load())
	}
}

// A conversation that this node has claimed is served by the actor even if actors are
// turned off. Here, the claim is left over from a lost response.
func TestOwnClaimGoesThroughTheActor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		n := tc.startNode("a", nodeOptions{flags: actorsOff, noNetwork: true})
		if _, err := tc.store.Claim(t.Context(), n.sessions.Current().ID(), []string{convo}); err != nil {
			t.Fatal(err)
		}
		n.do(request(convo, alice, send(0)))
		synctest.Wait()
		if tc.ownerOf(convo) != "" || n.reg.Has(convo) {
			t.Error("the claim was not released although actors are off")
		}
		if _, fence := tc.store.Owner(convo); fence != 2 {
			t.Errorf("fence %d, want 2: through the actor", fence)
		}
		n.do(request(convo, alice, conversation.Leave{Target: bob}))
		if tc.store.Calls(fakestore.Append) != 1 {
			t.Error("the actor was not released")
		}
	})
}
