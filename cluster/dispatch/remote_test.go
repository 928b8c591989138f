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
	"catbird/persistence"
	"catbird/test/fakestore"
)

// A node sends a request to the owner that the ring names.
func TestRequestRunsOnTheOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		w.setOwner(convo, "b")
		a.do(request(convo, alice, send(0)))
		if a.reg.Has(convo) || !b.reg.Has(convo) || w.ownerOf(convo) != "b" {
			t.Errorf("owned by %q", w.ownerOf(convo))
		}
		_, err := a.try(request(convo, alice, send(7)))
		checkCode(t, err, conversation.EpochMismatch)
		var e *conversation.Error
		if !errors.As(err, &e) || e.Expected != 7 || e.Current != 0 {
			t.Errorf("the refusal has no epochs: %+v", e)
		}
		if epoch, err := a.dispatcher.Epoch(t.Context(), convo, alice); err != nil || epoch != 0 {
			t.Errorf("epoch %d, %v", epoch, err)
		}
		if w.store.Calls(fakestore.Epoch) != 0 {
			t.Error("the epoch was read from the database instead of the owner")
		}
	})
}

// If another node than the ring's owner has claimed the conversation, the request runs
// there, and later requests go there directly.
func TestRequestFollowsTheClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a, b, c := w.node("a", setup{flags: on}), w.node("b", setup{flags: on}), w.node("c", setup{flags: on})
		w.setOwner(convo, "c")
		c.do(request(convo, alice, send(0)))
		w.setOwner(convo, "b")
		a.do(request(convo, alice, send(0)))
		if w.ownerOf(convo) != "c" || b.reg.Has(convo) {
			t.Errorf("owned by %q", w.ownerOf(convo))
		}
		claims := w.store.Calls(fakestore.Claim)
		a.do(request(convo, alice, send(0)))
		if w.store.Calls(fakestore.Claim) != claims {
			t.Error("sent to b again")
		}
	})
}

// If the rings of two nodes each name the other node, requests must not circulate.
func TestRingsThatDisagree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		w.setOwner(convo, "somebody else") // for both
		begin := time.Now()
		a.do(request(convo, alice, send(0)))
		b.do(request(convo, alice, send(0)))
		if took := time.Since(begin); took != 0 {
			t.Errorf("took %v", took)
		}
		if w.ownerOf(convo) != "a" {
			t.Errorf("owned by %q", w.ownerOf(convo))
		}
	})
}

// If the ring's owner does not serve the conversation and knows no other owner, the
// first node serves it.
func TestWithoutAnOwnerTheFirstNodeServes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		w.setOwner(convo, "b")
		b.leaving.Store(true) // it loads no more conversations
		a.do(request(convo, alice, send(0)))
		if w.ownerOf(convo) != "a" {
			t.Errorf("owned by %q", w.ownerOf(convo))
		}
	})
}

// If the request to another node or its response is lost, the change is sent again with
// the same id and stored once.
func TestLostCall(t *testing.T) {
	for name, l := range map[string]link{"request lost": lost, "response lost": responseLost} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCluster(t)
				a := w.node("a", setup{flags: on})
				w.node("b", setup{flags: on})
				w.setOwner(convo, "b")
				w.link("a", "b", l)
				time.AfterFunc(time.Millisecond, func() { w.link("a", "b", up) })
				r := request(convo, alice, add(carol))
				if res := a.do(r); res.Epoch != 1 {
					t.Errorf("got %+v", res)
				}
				w.link("a", "b", l) // permanently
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
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		w.setOwner(convo, "b")
		b.do(request(convo, alice, send(0)))
		w.link("a", "b", busy)
		_, err := a.try(request(convo, alice, send(0)))
		checkCode(t, err, conversation.Overloaded)
		if w.ownerOf(convo) != "b" || w.store.Calls(fakestore.RequestRelease) != 0 {
			t.Errorf("owned by %q, release requested %d times", w.ownerOf(convo), w.store.Calls(fakestore.RequestRelease))
		}
	})
}

// If the ring's owner is unreachable and has not claimed the conversation, the first node
// serves it at once.
func TestUnreachableRingOwnerWithoutAClaim(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a := w.node("a", setup{flags: on})
		w.node("b", setup{flags: on})
		w.setOwner(convo, "b")
		w.link("a", "b", down)
		begin := time.Now()
		a.do(request(convo, alice, send(0)))
		if took := time.Since(begin); took != 0 {
			t.Errorf("took %v", took)
		}
	})
}

// A node on which actors are off sends the request to the owner, too.
func TestWithoutActorsTheOwnerServes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a, b := w.node("a", setup{flags: off}), w.node("b", setup{flags: on})
		b.do(request(convo, alice, send(0)))
		a.do(request(convo, alice, commit()))
		if w.ownerOf(convo) != "b" || w.store.State(convo).Epoch != 1 {
			t.Errorf("owned by %q", w.ownerOf(convo))
		}
		if epoch, err := a.dispatcher.Epoch(t.Context(), convo, alice); err != nil || epoch != 1 {
			t.Errorf("epoch %d, %v", epoch, err)
		}
	})
}

// A node that is called runs the request or responds at once, without calling others.
func TestServe(t *testing.T) {
	ask := func(r *conversation.Request, must bool) transport.Request {
		return transport.Request{Change: r, MustServe: must}
	}
	tests := []struct {
		name  string
		setup func(w *testCluster, b *node)
		q     transport.Request
		want  transport.Status
		code  conversation.Code
	}{
		{"owner", func(*testCluster, *node) {}, ask(request(convo, alice, send(0)), false), transport.Served, ""},
		{"refused", func(*testCluster, *node) {}, ask(request(convo, carol, send(0)), false), transport.Refused, conversation.NotMember},
		{"not the owner by the ring", func(w *testCluster, _ *node) { w.setOwner(convo, "c") }, ask(request(convo, alice, send(0)), false), transport.NotOwner, ""},
		{"not the owner by the ring, but must serve", func(w *testCluster, _ *node) { w.setOwner(convo, "c") }, ask(request(convo, alice, send(0)), true), transport.Served, ""},
		{"leaving", func(_ *testCluster, b *node) { b.leaving.Store(true) }, ask(request(convo, alice, send(0)), false), transport.NotOwner, ""},
		{"leaving, but must serve", func(_ *testCluster, b *node) { b.leaving.Store(true) }, ask(request(convo, alice, send(0)), true), transport.Served, ""},
		{"claimed by another node", func(w *testCluster, _ *node) { w.nodes["c"].do(request(convo, alice, send(0))) }, ask(request(convo, alice, send(0)), false), transport.NotOwner, ""},
		{"database gone", func(w *testCluster, _ *node) {
			w.store.FailAlways(fakestore.Claim, fakestore.Fault{Kind: fakestore.Refused})
		}, ask(request(convo, alice, send(0)), false), transport.Refused, conversation.Unavailable},
		{"append response lost", func(w *testCluster, _ *node) {
			w.store.FailAlways(fakestore.Append, fakestore.Fault{Kind: fakestore.ReplyLost})
		}, ask(request(convo, alice, commit()), false), transport.Served, ""},
		{"append always lost", func(w *testCluster, _ *node) {
			w.store.FailAlways(fakestore.Append, fakestore.Fault{Kind: fakestore.RequestLost})
		}, ask(request(convo, alice, send(0)), false), transport.Refused, conversation.OutcomeUnknown},
		{"epoch", func(*testCluster, *node) {}, transport.Request{Convo: convo, Caller: alice}, transport.Served, ""},
		{"epoch, not a member", func(*testCluster, *node) {}, transport.Request{Convo: convo, Caller: carol}, transport.Refused, conversation.NotMember},
		{"epoch, not the owner by the ring", func(w *testCluster, _ *node) { w.setOwner(convo, "c") }, transport.Request{Convo: convo, Caller: alice}, transport.NotOwner, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newCluster(t)
				b := w.node("b", setup{flags: on})
				w.node("c", setup{flags: on})
				tt.setup(w, b)
				q := tt.q
				if q.Change != nil {
					q.Change = request(convo, q.Change.Caller, q.Change.Command)
				}
				a := b.dispatcher.Serve(t.Context(), q)
				if a.Status != tt.want {
					t.Fatalf("answer %+v", a)
				}
				if tt.code != "" && (a.Refusal == nil || a.Refusal.Code != tt.code) {
					t.Errorf("refusal %v", a.Refusal)
				}
				if tt.name == "claimed by another node" && (a.Owner.Node != "c" || a.Owner.Address != "c" || a.Owner.Session != w.nodes["c"].sessions.Current().ID()) {
					t.Errorf("owner %+v", a.Owner)
				}
			})
		})
	}
}

// A node that is releasing a conversation responds Moving, and the first node retries.
func TestServeWhileMoving(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		w.setOwner(convo, "b")
		b.do(request(convo, alice, send(0)))
		hold := make(chan struct{})
		w.store.Fail(fakestore.Append, fakestore.Fault{Hold: hold})
		w.wg.Go(func() { b.do(request(convo, alice, send(0))) })
		synctest.Wait()
		w.wg.Go(func() {
			if err := b.reg.ReleaseClaim(context.Background(), convo); err != nil {
				t.Error(err)
			}
		})
		synctest.Wait()
		if got := b.dispatcher.Serve(t.Context(), transport.Request{Change: request(convo, alice, send(0))}); got.Status != transport.Moving {
			t.Errorf("answer %+v", got)
		}
		w.wg.Go(func() { a.do(request(convo, alice, send(0))) })
		advance(time.Second)
		close(hold)
		w.wg.Wait()
	})
}

func TestTryEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		n := w.node("a", setup{flags: on})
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
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		w.setOwner(convo, "b")
		if err := b.sessions.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		a.do(request(convo, alice, send(0)))
		if got := w.ownerOf(convo); got != "a" {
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
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		const n = 600
		for i := range n {
			w.store.Seed(convoID(i), alice)
			if err := a.reg.Load(t.Context(), convoID(i)); err != nil {
				t.Fatal(err)
			}
			if i%2 == 0 {
				w.setOwner(convoID(i), "b")
			}
		}
		late := convoID(100)
		w.setOwner("b>"+late, "a") // b's ring has not changed yet
		ctx, cancel := context.WithCancel(t.Context())
		changed := make(chan struct{})
		w.wg.Go(func() { a.dispatcher.Handoff(ctx, changed, 1) })
		synctest.Wait()
		for i := range n {
			want := "a"
			if i%2 == 0 && convoID(i) != late {
				want = "b"
			}
			if got := w.ownerOf(convoID(i)); got != want {
				t.Fatalf("conversation %d is owned by %q, want %q", i, got, want)
			}
		}
		if a.reg.Active() != n/2+1 || b.reg.Active() != n/2-1 {
			t.Errorf("%d and %d active", a.reg.Active(), b.reg.Active())
		}
		a.do(request(late, alice, send(0)))
		w.setOwner("b>"+late, "b")
		advance(time.Second)
		if got := w.ownerOf(late); got != "b" {
			t.Errorf("owned by %q after it was accepted", got)
		}
		w.setOwner(convoID(1), "b")
		changed <- struct{}{}
		synctest.Wait()
		if got := w.ownerOf(convoID(1)); got != "b" {
			t.Errorf("owned by %q after the ring has changed", got)
		}
		advance(10 * time.Second) // until the checks have become rare
		w.setOwner(convoID(3), "b")
		advance(10 * time.Second)
		if got := w.ownerOf(convoID(3)); got != "b" {
			t.Errorf("owned by %q long after the ring has changed", got)
		}
		cancel()
		w.wg.Wait()
	})
}

func TestHandoffToAnUnreachableNodeReleasesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		a, b := w.node("a", setup{flags: on}), w.node("b", setup{flags: on})
		a.do(request(convo, alice, send(0)))
		w.setOwner(convo, "b")
		w.link("a", "b", down)
		ctx, cancel := context.WithCancel(t.Context())
		w.wg.Go(func() { a.dispatcher.Handoff(ctx, nil, 4) })
		advance(5 * time.Second)
		if w.ownerOf(convo) != "a" {
			t.Error("released")
		}
		w.link("a", "b", up)
		advance(time.Second)
		if w.ownerOf(convo) != "b" {
			t.Error("not handed over once the node is reachable")
		}
		b.leaving.Store(true)
		if got := b.dispatcher.FilterOffered([]string{convo}); got != nil {
			t.Errorf("a leaving node accepts %v", got)
		}
		cancel()
		w.wg.Wait()
	})
}

// A leaving node also releases conversations whose new owner does not use actors.
func TestLeavingReleasesConversationsWithoutANewOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		w.store.Seed(convo, alice)
		a := w.node("a", setup{flags: on})
		a.do(request(convo, alice, send(0)))
		w.setOwner(convo, nobody)
		ctx, cancel := context.WithCancel(t.Context())
		changed := make(chan struct{})
		w.wg.Go(func() { a.dispatcher.Handoff(ctx, changed, 4) })
		advance(time.Second)
		if w.ownerOf(convo) != "a" {
			t.Error("released although the node is not leaving")
		}
		a.leaving.Store(true)
		changed <- struct{}{}
		advance(time.Second)
		if got := w.ownerOf(convo); got == "a" {
			t.Error("not released by the leaving node")
		}
		cancel()
		w.wg.Wait()
	})
}

// While a node leaves, hands its conversations over and stops, no request fails, not even
// those that are sent to it.
func TestLeavingUnderLoadFailsNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newCluster(t)
		nodes := []*node{w.node("a", setup{flags: on}), w.node("b", setup{flags: on}), w.node("c", setup{flags: on})}
		const n = 30
		for i := range n {
			w.store.Seed(convoID(i), alice)
			w.setOwner(convoID(i), nodes[i%3].name)
		}
		w.store.SetFaults(func(fakestore.Call) fakestore.Fault {
			return fakestore.Fault{Before: time.Millisecond, After: time.Millisecond}
		})
		stop := make(chan struct{})
		sent := make([]int, 12)
		for g := range sent {
			w.wg.Go(func() {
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
		leaving, heir := nodes[0], nodes[1]
		for i := range n {
			if i%3 == 0 {
				w.setOwner(convoID(i), heir.name)
			}
		}
		leaving.leaving.Store(true)
		ctx, cancel := context.WithCancel(t.Context())
		hand := make(chan struct{})
		go func() { leaving.dispatcher.Handoff(ctx, nil, 4); close(hand) }()
		advance(time.Second)
		if err := leaving.reg.Stop(t.Context()); err != nil {
			t.Error(err)
		}
		cancel()
		<-hand
		advance(time.Second) // clients still use the node
		close(stop)
		w.wg.Wait()
		total := 0
		for _, k := range sent {
			total += k
		}
		var rows int64
		for i := range n {
			if err := w.store.Check(convoID(i)); err != nil {
				t.Error(err)
			}
			rows += w.store.State(convoID(i)).Seq
			if w.ownerOf(convoID(i)) == leaving.name {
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
	_ error            = (*persistence.OwnedElsewhereError)(nil)
)
