package dispatch_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"catbird/cluster/dispatch"
	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/test/fakestore"
)

// A node sends a request to the owner that the ring names.
func TestRequestRunsOnTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "b")
		a.do(request(convo, alice, send(0)))
		if a.reg.Has(convo) || !b.reg.Has(convo) || tc.ownerOf(convo) != "b" {
			t.Errorf("owned by %q, want b", tc.ownerOf(convo))
		}
		_, err := a.try(request(convo, alice, send(7)))
		checkCode(t, err, conversation.EpochMismatch)
		var e *conversation.Error
		if !errors.As(err, &e) || e.Expected != 7 || e.Current != 0 {
			t.Errorf("the refusal has no epochs: %+v", e)
		}
		if epoch, err := a.dispatcher.Epoch(t.Context(), convo, alice); err != nil || epoch != 0 {
			t.Errorf("Epoch = %d, %v; want 0", epoch, err)
		}
		if tc.store.Calls(fakestore.Epoch) != 0 {
			t.Error("the epoch was read from the database instead of the owner")
		}
	})
}

// If a node other than the ring's owner has claimed the conversation, the request runs
// there, and later requests go there directly.
func TestRequestFollowsTheClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b, c := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn}), tc.startNode("c", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "c")
		c.do(request(convo, alice, send(0)))
		tc.setOwner(convo, "b")
		a.do(request(convo, alice, send(0)))
		if tc.ownerOf(convo) != "c" || b.reg.Has(convo) {
			t.Errorf("owned by %q, want c", tc.ownerOf(convo))
		}
		peeks := tc.store.Calls(fakestore.Peek)
		a.do(request(convo, alice, send(0)))
		if tc.store.Calls(fakestore.Peek) != peeks {
			t.Error("sent to b again")
		}
	})
}

// If the rings of two nodes each name the other node, requests must not loop between them.
func TestRingsThatDisagree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "somebody else") // for both
		begin := time.Now()
		a.do(request(convo, alice, send(0)))
		b.do(request(convo, alice, send(0)))
		if took := time.Since(begin); took != 0 {
			t.Errorf("took %v, want 0", took)
		}
		if tc.ownerOf(convo) != "a" {
			t.Errorf("owned by %q, want a", tc.ownerOf(convo))
		}
	})
}

// If the ring's owner does not serve the conversation and names no other owner, the
// first node serves it.
func TestFirstNodeServesIfThereIsNoOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "b")
		b.draining.Store(true) // it loads no more conversations
		a.do(request(convo, alice, send(0)))
		if tc.ownerOf(convo) != "a" {
			t.Errorf("owned by %q, want a", tc.ownerOf(convo))
		}
	})
}

// If the request to another node or its response is lost, the change is sent again with
// the same id and stored once.
func TestLostCallIsRetried(t *testing.T) {
	for name, l := range map[string]link{"request lost": linkRequestLost, "response lost": linkResponseLost} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc := newCluster(t)
				a := tc.startNode("a", nodeOptions{flags: actorsOn})
				tc.startNode("b", nodeOptions{flags: actorsOn})
				tc.setOwner(convo, "b")
				tc.setLink("a", "b", l)
				time.AfterFunc(time.Millisecond, func() { tc.setLink("a", "b", linkUp) })
				r := request(convo, alice, add(carol))
				if res := a.do(r); res.Epoch != 1 {
					t.Errorf("got %+v", res)
				}
				tc.setLink("a", "b", l) // permanently
				r = request(convo, alice, commit())
				_, err := a.try(r)
				checkCode(t, err, conversation.OutcomeUnknown)
			})
		})
	}
}

// A busy node keeps its conversations.
func TestBusyNodeKeepsItsConversations(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "b")
		b.do(request(convo, alice, send(0)))
		tc.setLink("a", "b", linkBusy)
		_, err := a.try(request(convo, alice, send(0)))
		checkCode(t, err, conversation.Overloaded)
		if tc.ownerOf(convo) != "b" || tc.store.Calls(fakestore.RequestRelease) != 0 {
			t.Errorf("owned by %q, release requested %d times", tc.ownerOf(convo), tc.store.Calls(fakestore.RequestRelease))
		}
	})
}

// If the ring's owner is unreachable and has not claimed the conversation, the first node
// serves it immediately.
func TestUnreachableRingOwnerWithoutAClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a := tc.startNode("a", nodeOptions{flags: actorsOn})
		tc.startNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "b")
		tc.setLink("a", "b", linkDown)
		begin := time.Now()
		a.do(request(convo, alice, send(0)))
		if took := time.Since(begin); took != 0 {
			t.Errorf("took %v, want 0", took)
		}
	})
}

// A node on which actors are off sends the request to the owner, too.
func TestNodeWithoutActorsForwardsToTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOff}), tc.startNode("b", nodeOptions{flags: actorsOn})
		b.do(request(convo, alice, send(0)))
		a.do(request(convo, alice, commit()))
		if tc.ownerOf(convo) != "b" || tc.store.State(convo).Epoch != 1 {
			t.Errorf("owned by %q, want b", tc.ownerOf(convo))
		}
		if epoch, err := a.dispatcher.Epoch(t.Context(), convo, alice); err != nil || epoch != 1 {
			t.Errorf("Epoch = %d, %v; want 1", epoch, err)
		}
	})
}

// A node that is called runs the request or responds immediately, without calling others.
func TestServe(t *testing.T) {
	change := func(r *conversation.Request, mustServe bool) transport.Request {
		return transport.Request{Change: r, MustServe: mustServe}
	}
	tests := []struct {
		name    string
		prepare func(tc *testCluster, b *node)
		req     transport.Request
		want    transport.Status
		code    conversation.Code
	}{
		{"owner", func(*testCluster, *node) {}, change(request(convo, alice, send(0)), false), transport.Served, ""},
		{"refused", func(*testCluster, *node) {}, change(request(convo, carol, send(0)), false), transport.Refused, conversation.NotMember},
		{"not the owner by the ring", func(tc *testCluster, _ *node) { tc.setOwner(convo, "c") }, change(request(convo, alice, send(0)), false), transport.NotOwner, ""},
		{"not the owner by the ring, but must serve", func(tc *testCluster, _ *node) { tc.setOwner(convo, "c") }, change(request(convo, alice, send(0)), true), transport.Served, ""},
		{"leaving", func(_ *testCluster, b *node) { b.draining.Store(true) }, change(request(convo, alice, send(0)), false), transport.NotOwner, ""},
		{"leaving, but must serve", func(_ *testCluster, b *node) { b.draining.Store(true) }, change(request(convo, alice, send(0)), true), transport.Served, ""},
		{"claimed by another node", func(tc *testCluster, _ *node) { tc.nodes["c"].do(request(convo, alice, send(0))) }, change(request(convo, alice, send(0)), false), transport.NotOwner, ""},
		{"database gone", func(tc *testCluster, _ *node) {
			tc.store.FailAlways(fakestore.Peek, fakestore.Fault{Kind: fakestore.Refused})
		}, change(request(convo, alice, send(0)), false), transport.Refused, conversation.Unavailable},
		{"append response lost", func(tc *testCluster, _ *node) {
			tc.store.FailAlways(fakestore.Append, fakestore.Fault{Kind: fakestore.ReplyLost})
		}, change(request(convo, alice, commit()), false), transport.Served, ""},
		{"append always lost", func(tc *testCluster, _ *node) {
			tc.store.FailAlways(fakestore.Append, fakestore.Fault{Kind: fakestore.RequestLost})
		}, change(request(convo, alice, send(0)), false), transport.Refused, conversation.OutcomeUnknown},
		{"epoch", func(*testCluster, *node) {}, transport.Request{Convo: convo, Caller: alice}, transport.Served, ""},
		{"epoch, not a member", func(*testCluster, *node) {}, transport.Request{Convo: convo, Caller: carol}, transport.Refused, conversation.NotMember},
		{"epoch, not the owner by the ring", func(tc *testCluster, _ *node) { tc.setOwner(convo, "c") }, transport.Request{Convo: convo, Caller: alice}, transport.NotOwner, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc := newCluster(t)
				b := tc.startNode("b", nodeOptions{flags: actorsOn})
				tc.startNode("c", nodeOptions{flags: actorsOn})
				tt.prepare(tc, b)
				req := tt.req
				if req.Change != nil {
					req.Change = request(convo, req.Change.Caller, req.Change.Command)
				}
				resp := b.dispatcher.Serve(t.Context(), req)
				if resp.Status != tt.want {
					t.Fatalf("response %+v, want status %s", resp, tt.want)
				}
				if tt.code != "" && (resp.Refusal == nil || resp.Refusal.Code != tt.code) {
					t.Errorf("refusal %v, want %s", resp.Refusal, tt.code)
				}
				if tt.name == "claimed by another node" && (resp.Owner.Node != "c" || resp.Owner.Address != "c" || resp.Owner.Session != tc.nodes["c"].sessions.Current().ID()) {
					t.Errorf("owner %+v, want node c", resp.Owner)
				}
			})
		})
	}
}

// A node that is releasing a conversation responds Moving, and the first node retries.
func TestServeWhileMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "b")
		b.do(request(convo, alice, send(0)))
		hold := make(chan struct{})
		tc.store.Fail(fakestore.Append, fakestore.Fault{Hold: hold})
		tc.wg.Go(func() { b.do(request(convo, alice, send(0))) })
		synctest.Wait()
		tc.wg.Go(func() {
			if err := b.reg.ReleaseClaim(context.Background(), convo); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if got := b.dispatcher.Serve(t.Context(), transport.Request{Change: request(convo, alice, send(0))}); got.Status != transport.Moving {
			t.Errorf("response %+v, want Moving", got)
		}
		tc.wg.Go(func() { a.do(request(convo, alice, send(0))) })
		advance(time.Second)
		close(hold)
		tc.wg.Wait()
	})
}

func TestTryEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		n := tc.startNode("a", nodeOptions{flags: actorsOn})
		if _, ok := n.dispatcher.TryEpoch(convo, alice); ok {
			t.Error("answered without being loaded")
		}
		n.do(request(convo, alice, commit()))
		if r, ok := n.dispatcher.TryEpoch(convo, alice); r.Epoch != 1 || r.Status != transport.Served || !ok {
			t.Errorf("a member: %+v, %v", r, ok)
		}
		if r, ok := n.dispatcher.TryEpoch(convo, carol); r.Status != transport.Refused || r.Refusal.Code != conversation.NotMember || !ok {
			t.Errorf("not a member: %+v, %v", r, ok)
		}
	})
}

// A node that has just restarted may be called before it has a session. The first node
// then serves the request.
func TestNodeWithoutASessionFailsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		tc.setOwner(convo, "b")
		if err := b.sessions.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		a.do(request(convo, alice, send(0)))
		if got := tc.ownerOf(convo); got != "a" {
			t.Errorf("owned by %q, want the node that has a session", got)
		}
		if got := b.dispatcher.FilterOffered([]string{convo}); got != nil {
			t.Errorf("a node without a session accepts %v", got)
		}
	})
}

// A conversation is handed over only if the ring of the new owner agrees. Until then it
// stays and is offered again.
func TestHandoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		const n = 600
		for i := range n {
			tc.store.Seed(convoID(i), alice)
			if err := a.reg.Load(t.Context(), convoID(i)); err != nil {
				t.Fatal(err)
			}
			if i%2 == 0 {
				tc.setOwner(convoID(i), "b")
			}
		}
		late := convoID(100)
		tc.setOwner("b>"+late, "a") // b's ring has not changed yet
		ctx, cancel := context.WithCancel(t.Context())
		changed := make(chan struct{})
		tc.wg.Go(func() { a.dispatcher.Handoff(ctx, changed, 1) })
		synctest.Wait()
		for i := range n {
			want := "a"
			if i%2 == 0 && convoID(i) != late {
				want = "b"
			}
			if got := tc.ownerOf(convoID(i)); got != want {
				t.Fatalf("conversation %d is owned by %q, want %q", i, got, want)
			}
		}
		if a.reg.Active() != n/2+1 || b.reg.Active() != n/2-1 {
			t.Errorf("%d and %d active", a.reg.Active(), b.reg.Active())
		}
		a.do(request(late, alice, send(0)))
		tc.setOwner("b>"+late, "b")
		advance(time.Second)
		if got := tc.ownerOf(late); got != "b" {
			t.Errorf("owned by %q after it was accepted, want b", got)
		}
		tc.setOwner(convoID(1), "b")
		changed <- struct{}{}
		synctest.Wait()
		if got := tc.ownerOf(convoID(1)); got != "b" {
			t.Errorf("owned by %q after the ring has changed, want b", got)
		}
		advance(10 * time.Second) // until the checks have become rare
		tc.setOwner(convoID(3), "b")
		advance(10 * time.Second)
		if got := tc.ownerOf(convoID(3)); got != "b" {
			t.Errorf("owned by %q long after the ring has changed, want b", got)
		}
		cancel()
		tc.wg.Wait()
	})
}

func TestHandoffToAnUnreachableNodeReleasesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		a, b := tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn})
		a.do(request(convo, alice, send(0)))
		tc.setOwner(convo, "b")
		tc.setLink("a", "b", linkDown)
		ctx, cancel := context.WithCancel(t.Context())
		tc.wg.Go(func() { a.dispatcher.Handoff(ctx, nil, 4) })
		advance(5 * time.Second)
		if tc.ownerOf(convo) != "a" {
			t.Error("the conversation was released, although the new owner is unreachable")
		}
		tc.setLink("a", "b", linkUp)
		advance(time.Second)
		if tc.ownerOf(convo) != "b" {
			t.Error("not handed over once the node is reachable")
		}
		b.draining.Store(true)
		if got := b.dispatcher.FilterOffered([]string{convo}); got != nil {
			t.Errorf("a leaving node accepts %v", got)
		}
		cancel()
		tc.wg.Wait()
	})
}

// A leaving node also releases conversations whose new owner does not use actors.
func TestLeavingReleasesConversationsWithoutANewOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		tc.store.Seed(convo, alice)
		a := tc.startNode("a", nodeOptions{flags: actorsOn})
		a.do(request(convo, alice, send(0)))
		tc.setOwner(convo, nodeWithoutActors)
		ctx, cancel := context.WithCancel(t.Context())
		changed := make(chan struct{})
		tc.wg.Go(func() { a.dispatcher.Handoff(ctx, changed, 4) })
		advance(time.Second)
		if tc.ownerOf(convo) != "a" {
			t.Error("released although the node is not leaving")
		}
		a.draining.Store(true)
		changed <- struct{}{}
		advance(time.Second)
		if got := tc.ownerOf(convo); got == "a" {
			t.Error("not released by the leaving node")
		}
		cancel()
		tc.wg.Wait()
	})
}

// While a node leaves, hands its conversations over and stops, no request fails, not even
// those that are sent to it.
func TestLeavingUnderLoadFailsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newCluster(t)
		nodes := []*node{tc.startNode("a", nodeOptions{flags: actorsOn}), tc.startNode("b", nodeOptions{flags: actorsOn}), tc.startNode("c", nodeOptions{flags: actorsOn})}
		const n = 30
		for i := range n {
			tc.store.Seed(convoID(i), alice)
			tc.setOwner(convoID(i), nodes[i%3].name)
		}
		tc.store.SetFaults(func(fakestore.Call) fakestore.Fault {
			return fakestore.Fault{Before: time.Millisecond, After: time.Millisecond}
		})
		stop := make(chan struct{})
		sent := make([]int, 12)
		for g := range sent {
			tc.wg.Go(func() {
				for i := 0; ; i++ {
					select {
					case <-stop:
						return
					default:
					}
					nodes[(g+i)%3].do(request(convoID((g+7*i)%n), alice, send(0)))
					sent[g]++
				}
			})
		}
		advance(time.Second)
		drained, successor := nodes[0], nodes[1]
		for i := range n {
			if i%3 == 0 {
				tc.setOwner(convoID(i), successor.name)
			}
		}
		drained.draining.Store(true)
		ctx, cancel := context.WithCancel(t.Context())
		handoffDone := make(chan struct{})
		go func() { drained.dispatcher.Handoff(ctx, nil, 4); close(handoffDone) }()
		advance(time.Second)
		if err := drained.reg.Stop(t.Context()); err != nil {
			t.Error(err)
		}
		cancel()
		<-handoffDone
		advance(time.Second) // clients still use the node
		close(stop)
		tc.wg.Wait()
		total := 0
		for _, k := range sent {
			total += k
		}
		var rows int64
		for i := range n {
			if err := tc.store.Check(convoID(i)); err != nil {
				t.Error(err)
			}
			rows += tc.store.State(convoID(i)).Seq
			if tc.ownerOf(convoID(i)) == drained.name {
				t.Errorf("%s is still owned by the node that left", convoID(i))
			}
		}
		if int(rows) != total || total < 1000 {
			t.Errorf("%d rows, %d acknowledged", rows, total)
		}
	})
}

var (
	_ dispatch.Cluster = (*node)(nil)
	_ dispatch.Peers   = (*node)(nil)
	_ dispatch.Store   = (*fakestore.Store)(nil)
)
