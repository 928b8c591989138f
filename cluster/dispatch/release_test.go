package dispatch_test

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/conversation"
	"catbird/test/fakestore"
)

// Two servers on one database that cannot call each other: one requests the release of
// the other's conversation, and then both serve it directly for a minute.
func TestTwoServersWithoutANetwork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true, noAddress: true}), tc.startNode("b", nodeOptions{flags: actorsOn, noNetwork: true, noAddress: true})
		a.do(request(convo, alice, send(0)))
		if tc.ownerOf(convo) != "a" {
			t.Fatalf("owned by %q, want a", tc.ownerOf(convo))
		}
		begin := time.Now()
		b.do(request(convo, bob, send(0)))
		if took := time.Since(begin); took > ttl/3+time.Second+maxPause {
			t.Errorf("took %v, want at most %v", took, ttl/3+time.Second+maxPause)
		}
		if n := tc.store.Calls(fakestore.RequestRelease); n != 1 {
			t.Errorf("release requested %d times, want 1", n)
		}
		appends := tc.store.Calls(fakestore.Append)
		begin = time.Now()
		for range 20 { // neither waits for the other
			a.do(request(convo, alice, send(0)))
			b.do(request(convo, bob, send(0)))
		}
		if took := time.Since(begin); took != 0 {
			t.Errorf("took %v, want 0", took)
		}
		if tc.store.Calls(fakestore.Append) != appends || tc.ownerOf(convo) != "" {
			t.Error("one of them has claimed it in the meantime")
		}
		advance(time.Minute)
		b.do(request(convo, bob, send(0)))
		if tc.ownerOf(convo) != "b" {
			t.Error("not served by an actor after the minute")
		}
	})
}

// The release is also requested during a network partition, when the owner has an address but
// cannot be reached.
func TestReleaseIsRequestedFromAnUnreachableOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		a.do(request(convo, alice, send(0)))
		tc.setLink("b", "a", linkDown)
		tc.setLink("a", "b", linkDown)
		b.do(request(convo, bob, send(0)))
		if tc.store.Calls(fakestore.RequestRelease) != 1 {
			t.Error("the release was not requested")
		}
		a.do(request(convo, alice, commit()))
		b.do(request(convo, bob, send(1)))
	})
}

// An owner that is unreachable for a moment, for example after a restart, keeps the
// conversation and gets the request as soon as it is reachable.
func TestBrieflyUnreachableOwnerKeepsTheConversation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		a.do(request(convo, alice, send(0)))
		tc.setLink("b", "a", linkDown)
		time.AfterFunc(time.Second, func() { tc.setLink("b", "a", linkUp) })
		begin := time.Now()
		b.do(request(convo, bob, send(0)))
		if took := time.Since(begin); took > 1500*time.Millisecond {
			t.Errorf("took %v, although the network was back after a second", took)
		}
		if tc.store.Calls(fakestore.RequestRelease) != 0 || tc.ownerOf(convo) != "a" {
			t.Errorf("release requested %d times, owned by %q; want 0 and a", tc.store.Calls(fakestore.RequestRelease), tc.ownerOf(convo))
		}
	})
}

// The release is not requested from a dead owner: its session ends soon, and then another
// node claims the conversation.
func TestReleaseIsNotRequestedFromADeadOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		a.do(request(convo, alice, send(0)))
		tc.kill(a)
		begin := time.Now()
		b.do(request(convo, bob, send(0)))
		if took := time.Since(begin); took > ttl+time.Second {
			t.Errorf("took %v, want at most the TTL and a second", took)
		}
		if tc.store.Calls(fakestore.RequestRelease) != 0 || tc.ownerOf(convo) != "b" {
			t.Errorf("release requested %d times, owned by %q; want 0 and b", tc.store.Calls(fakestore.RequestRelease), tc.ownerOf(convo))
		}
	})
}

// The owner may have a claim without an actor, left over from a lost response.
func TestRequestedReleaseOfAClaimWithoutAnActor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true}), tc.startNode("b", nodeOptions{flags: actorsOff, noNetwork: true})
		if _, err := tc.store.Claim(t.Context(), a.sessions.Current().ID(), []string{convo}); err != nil {
			t.Fatal(err)
		}
		b.do(request(convo, bob, send(0)))
		a.do(request(convo, alice, send(0)))
	})
}

// If the release of a busy conversation is requested, its actor finishes the current
// batch, and the other requests run directly on the database.
func TestRequestedReleaseOfABusyConversation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true}), tc.startNode("b", nodeOptions{flags: actorsOn, noNetwork: true})
		a.do(request(convo, alice, send(0)))
		tc.store.SetFaults(func(c fakestore.Call) fakestore.Fault { // make writes slow
			if c.Op == fakestore.Append || c.Op == fakestore.ExecuteDirect {
				return fakestore.Fault{Before: 20 * time.Millisecond, After: 20 * time.Millisecond}
			}
			return fakestore.Fault{}
		})
		var wg sync.WaitGroup
		for _, n := range []*node{a, a, a, b, b, b} {
			wg.Go(func() {
				for i := range 50 {
					who := alice
					if i%2 == 0 {
						who = bob
					}
					n.do(request(convo, who, send(0)))
				}
			})
		}
		wg.Wait()
		if got := tc.store.State(convo).Seq; got != 301 {
			t.Errorf("%d rows, want 301", got)
		}
	})
}

// Two servers request the release of each other's conversations at the same time.
func TestMutualReleaseRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn, noNetwork: true}), tc.startNode("b", nodeOptions{flags: actorsOn, noNetwork: true})
		var wg sync.WaitGroup
		for i := range 20 {
			tc.store.Seed(convoID(i), alice)
			for _, n := range []*node{a, b} {
				wg.Go(func() {
					for range 5 {
						n.do(request(convoID(i), alice, conversation.Send{Ciphertext: []byte("x")}))
					}
				})
			}
		}
		wg.Wait()
		for i := range 20 {
			if err := tc.store.Check(convoID(i)); err != nil {
				t.Error(err)
			}
		}
	})
}
