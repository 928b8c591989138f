package dispatch_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/cluster/dispatch"
	"catbird/test/fakestore"
)

// A request that its owner does not support waits only until the owner reads its release requests.
func TestUnsupportedRequestTakesTheDirectPath(t *testing.T) {
	for name, ringOwner := range map[string]string{"named by the ring": "a", "named by the claim": "b"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc := newCluster(t)
				a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
				a.do(request(convo, alice, send(0)))
				tc.setOwner(convo, ringOwner)
				tc.setLink("b", "a", linkUnsupported)
				begin := time.Now()
				b.do(request(convo, bob, send(0)))
				if took := time.Since(begin); took > 500*time.Millisecond+maxPause {
					t.Errorf("took %v", took)
				}
				if n := tc.store.Calls(fakestore.RequestRelease); n != 1 || tc.ownerOf(convo) != "" {
					t.Errorf("release requested %d times, owned by %q; want 1 and no owner", n, tc.ownerOf(convo))
				}
			})
		})
	}
}

func TestPausedNodeOwnsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		var paused atomic.Bool
		a := tc.startNode("a", nodeOptions{flags: actorsOn, configure: func(c *dispatch.Config) { c.Paused = paused.Load }})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		changed := make(chan struct{})
		tc.wg.Go(func() { a.dispatcher.Handoff(ctx, changed, 1) })
		for _, want := range []string{"a", "", "a"} {
			paused.Store(want == "")
			changed <- struct{}{}
			synctest.Wait()
			if want == "" && tc.ownerOf(convo) != "" {
				t.Error("the conversation was not released")
			}
			a.do(request(convo, alice, send(0)))
			if owner, hint := tc.ownerOf(convo), a.dispatcher.OwnerName(convo); owner != want || hint != want {
				t.Errorf("owned by %q, with the hint %q; want %q", owner, hint, want)
			}
		}
		if a.logs.count("actors paused") != 1 || a.logs.count("actors resumed") != 1 {
			t.Error("each change must be logged once")
		}
	})
}

func TestOwnerName(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, alone := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("c", nodeOptions{flags: actorsOn, noNetwork: true})
		for ringOwner, want := range map[string]string{"a": "a", "b": "b", nodeWithoutActors: ""} {
			tc.setOwner(convo, ringOwner)
			if got := a.dispatcher.OwnerName(convo); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
		if got := alone.dispatcher.OwnerName(convo); got != "" {
			t.Errorf("without a cluster: got %q", got)
		}
	})
}
