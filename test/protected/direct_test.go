package protected

import (
	"fmt"
	"slices"
	"sync"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls/mlstest"
)

// startDirect creates a plain direct conversation. Each n gives another id.
func (w *world) startDirect(n int, creator *user, members ...*user) (string, error) {
	id := fmt.Sprintf("%s%02x", w.id, n)
	_, err := creator.CreateConvo(w.t.Context(), catbird.CreateConvo{GroupID: id, CipherSuite: suite, Direct: true, InitialMembers: dids(members...)})
	return id, err
}

func (w *world) wantDirect(u, other *user, want string) {
	w.t.Helper()
	got, err := u.GetDirect(w.t.Context(), other.DID())
	w.ok(err)
	if got != want {
		w.t.Fatalf("got the direct conversation %q, want %q", got, want)
	}
}

func (w *world) addPlain(id string, u, added *user) error {
	return errorOf(u.AddMembers(w.t.Context(), catbird.AddMembers{ConvoID: id, DIDs: dids(added)}))
}

// raceDirect makes 20 attempts at once, and returns the id of the only one that succeeds.
func (w *world) raceDirect(attempt func(n int) (string, error)) string {
	w.t.Helper()
	ids, errs := make([]string, 20), make([]error, 20)
	var wg sync.WaitGroup
	for n := range ids {
		wg.Go(func() { ids[n], errs[n] = attempt(n) })
	}
	wg.Wait()
	winner := slices.Index(errs, nil)
	if winner < 0 {
		w.t.Fatalf("no attempt succeeded: %v", errs)
	}
	for _, err := range slices.Delete(errs, winner, winner+1) {
		w.fails(err, conversation.DirectConvoExists, "")
	}
	w.wantDirect(w.alice, w.bob, ids[winner])
	w.wantDirect(w.bob, w.alice, ids[winner])
	return ids[winner]
}

func testDirectRace(t *testing.T, api *catbird.Client) {
	w := newWorld(t, api)
	both := []*user{w.alice, w.bob}
	w.wantDirect(w.alice, w.bob, "")
	id := w.raceDirect(func(n int) (string, error) { return w.startDirect(n, both[n%2], both[1-n%2]) })
	for i, u := range both {
		page, err := u.GetConvos(t.Context(), 0, "")
		w.ok(err)
		if c := page.Conversations; len(c) != 1 || !c[0].Direct || c[0].DirectWith != both[1-i].DID() {
			t.Fatalf("got %+v, want one direct conversation", c)
		}
	}
	w.wantDirect(w.carol, w.bob, "")

	// After a departure, adding the account again competes with new conversations.
	w.ok(errorOf(w.bob.LeaveConvo(t.Context(), catbird.LeaveConvo{ConvoID: id})))
	w.wantDirect(w.alice, w.bob, "")
	w.raceDirect(func(n int) (string, error) {
		if n == 0 {
			return id, w.addPlain(id, w.alice, w.bob)
		}
		return w.startDirect(20+n, w.bob, w.alice)
	})
}

func testDirectInput(t *testing.T, api *catbird.Client) {
	w := newWorld(t, api)
	fragment := &user{Caller: api.As(w.bob.DID() + "#phone")}
	for _, members := range [][]*user{nil, {w.alice}, {w.bob, w.carol}, {fragment}} {
		w.fails(errorOf(w.startDirect(0, w.alice, members...)), conversation.InvalidRequest, "")
	}
	for _, did := range []string{w.alice.DID(), fragment.DID(), "bob.example.com"} {
		w.fails(errorOf(w.alice.GetDirect(t.Context(), did)), conversation.InvalidRequest, "")
	}
}

func testDirectEquals(t *testing.T, api *catbird.Client) {
	w := newWorld(t, api)
	w.ok(w.creation(w.roles(w.alice), w.bob).with(func(r *request) { r.direct = true }).send())
	w.accept(w.bob)
	for u, other := range map[*user]*user{w.alice: w.bob, w.bob: w.alice} {
		w.fails(w.leave(u, other), conversation.NotAuthorized, "")
		w.fails(w.adding(u, mlstest.Change{}, w.carol).send(), conversation.NotAuthorized, "")
		w.fails(w.setRoles(u, conversation.Roles{Admins: dids(w.alice)}).send(), conversation.NotAuthorized, "")
		w.ok(w.send(other, w.message(private, conversation.ContentApplication)))
		seq := w.view(u).LastSeq
		w.fails(u.DeleteMessages(t.Context(), w.id, seq), conversation.NotAuthorized, "")
		w.ok(other.DeleteMessages(t.Context(), w.id, seq))
	}
	w.ok(w.leave(w.bob, w.bob))
	w.fails(w.adding(w.alice, mlstest.Change{}, w.carol).send(), conversation.NotAuthorized, "")
}

func testDirectSuccessor(t *testing.T, api *catbird.Client) {
	w, ctx := newWorld(t, api), t.Context()
	old, err := w.startDirect(0, w.alice, w.bob)
	w.ok(err)
	w.ok(w.bob.AcceptConvo(ctx, old))
	replace := func(id, with string) error {
		w.ok(errorOf(w.bob.CreateConvo(ctx, catbird.CreateConvo{GroupID: id, CipherSuite: suite, DirectWith: with})))
		return w.bob.ReplaceConvo(ctx, old, id)
	}
	w.fails(replace(old+"01", ""), conversation.InvalidRequest, "")
	w.fails(replace(old+"02", w.carol.DID()), conversation.InvalidRequest, "")
	w.ok(replace(old+"03", w.alice.DID()))
	w.ok(w.addPlain(old+"03", w.bob, w.alice))
	w.wantDirect(w.alice, w.bob, old+"03")
}

func testDirectBlock(t *testing.T, api *catbird.Client) {
	w, ctx := newWorld(t, api), t.Context()
	wantReachable := func(want ...*user) {
		t.Helper()
		got, err := w.alice.GetReachable(ctx, dids(w.dave, w.carol, w.bob, w.bob), suite)
		w.ok(err)
		if !slices.Equal(got, dids(want...)) {
			t.Fatalf("got reachable %v, want %v", got, dids(want...))
		}
	}
	wantReachable()
	w.adding(w.alice, mlstest.Change{}, w.bob, w.dave) // publishes their key packages
	wantReachable(w.dave, w.bob)
	id, err := w.startDirect(0, w.alice, w.bob)
	w.ok(err)

	w.ok(w.bob.BlockAccount(ctx, w.alice.DID()))
	wantReachable(w.dave)
	w.wantDirect(w.alice, w.bob, id)
	w.wantDirect(w.bob, w.alice, "")
	w.fails(errorOf(w.startDirect(1, w.bob, w.alice)), conversation.DirectConvoExists, "")

	w.ok(w.bob.UnblockAccount(ctx, w.alice.DID()))
	wantReachable(w.dave, w.bob)
	w.wantDirect(w.bob, w.alice, id)
}
