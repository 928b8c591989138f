package dispatch_test

import (
	"testing"
	"testing/synctest"
	"time"

	"catbird/test/fakestore"
)

// A node without a connection to the database rejects requests immediately, even if the
// ring names it as the owner. Other nodes take over its conversations once its session
// has ended.
func TestOwnerWithoutDatabase(t *testing.T) {
	for name, fault := range map[string]fakestore.Fault{
		"refused":     {Kind: fakestore.Refused},
		"no response": {Kind: fakestore.RunsLater, Before: time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc := newCluster(t)
				a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
				tc.setOwner(convo, "b")
				a.do(request(convo, alice, send(0)))
				session := b.sessions.Current().ID()
				tc.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
					if c.Session == session && c.Op != fakestore.EndStalledSession || c.Op == fakestore.Append && c.Session == "" && tc.ownerOf(convo) != "a" {
						return fault
					}
					return fakestore.Fault{}
				})
				advance(ttl * 4 / 5) // b's session is no longer trusted but has not ended
				begin := time.Now()
				a.do(request(convo, alice, send(0)))
				if took := time.Since(begin); took > ttl/5+time.Second {
					t.Errorf("took %v, want at most %v", took, ttl/5+time.Second)
				}
				if tc.ownerOf(convo) != "a" {
					t.Errorf("owned by %q, want a", tc.ownerOf(convo))
				}
				if epoch, err := a.dispatcher.Epoch(t.Context(), convo, alice); err != nil || epoch != 0 {
					t.Errorf("Epoch = %d, %v; want 0", epoch, err)
				}
			})
		})
	}
}
