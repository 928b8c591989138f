package dispatch_test

import (
	"testing"
	"testing/synctest"
	"time"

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
