package protected

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/server/config"
	"catbird/test/harness"
)

func (w *world) link(u *user) harness.Link {
	w.t.Helper()
	l := harness.NewLink(u.DID(), w.id)
	w.ok(u.PutLink(w.t.Context(), l.Link))
	return l
}

func (w *world) links(u *user) catbird.Links {
	w.t.Helper()
	links, err := u.GetLinks(w.t.Context())
	w.ok(err)
	return links
}

func (w *world) ask(u *user, l harness.Link) (catbird.JoinResult, error) {
	return u.RequestToJoin(w.t.Context(), l.Request(u.DID()))
}

func testLinks(t *testing.T, api *catbird.Client) {
	w, ctx := newAccepted(t, api), t.Context()
	events, err := w.alice.OpenEvents(ctx, catbird.WithLinks)
	w.ok(err)
	defer events.Close()
	await := func(kind string) {
		t.Helper()
		for e, err := events.Next(); e.Kind != kind; e, err = events.Next() {
			w.ok(err)
		}
	}
	await(catbird.EventReady)
	l := w.link(w.alice)
	await(catbird.EventLinks)

	w.fails(errorOf(w.dave.RequestToJoin(ctx, l.Request(w.bob.DID()))), conversation.LinkNotFound, "")
	if got, err := w.ask(w.dave, l); err != nil || got != (catbird.JoinResult{}) {
		t.Fatalf("a visitor got %+v, %v", got, err)
	}
	await(catbird.EventLinks)
	got := w.links(w.alice).Links[0]
	if got.ConvoID != w.id || !bytes.Equal(got.Record, l.Record) || len(got.Requests) != 1 ||
		got.Requests[0].DID != w.dave.DID() || !bytes.Equal(got.Requests[0].Signature, l.Request(w.dave.DID()).Signature) {
		t.Fatalf("the creator got %+v", got)
	}

	w.ok(w.alice.RefuseJoinRequest(ctx, l.LinkKey, w.dave.DID()))
	await(catbird.EventLinks)
	if waiting, asked := w.links(w.alice).Links[0].Requests, w.links(w.dave).Asked; len(waiting) != 0 || len(asked) != 1 || asked[0].Creator != w.alice.DID() {
		t.Fatalf("after a refusal, the creator got %+v and the visitor %+v", waiting, asked)
	}
	w.ok(w.adding(w.alice, mlstest.Change{}, w.dave).send())
	if got, err := w.ask(w.dave, l); err != nil || got != (catbird.JoinResult{Member: true, ConvoID: w.id}) || len(w.links(w.dave).Asked) != 0 {
		t.Fatalf("an invitee got %+v, %v, or still has a request", got, err)
	}
	w.ok(w.alice.DeleteLink(ctx, l.LinkKey))
	await(catbird.EventLinks)
	w.fails(errorOf(w.ask(w.dave, l)), conversation.LinkNotFound, "")
}

func testLinkPermissions(t *testing.T, api *catbird.Client) {
	w, plain := newInvited(t, api), newWorld(t, api)
	put := func(w *world, u *user) error { return u.PutLink(t.Context(), harness.NewLink(u.DID(), w.id).Link) }
	w.ok(plain.creation(conversation.Roles{}, plain.bob).send())
	w.fails(put(plain, plain.alice), conversation.InvalidRequest, "")
	w.fails(put(w, w.dave), conversation.NotMember, "")
	w.fails(put(w, w.bob), conversation.NotAccepted, "")
	w.accept(w.bob, w.carol)
	w.fails(put(w, w.bob), conversation.NotAuthorized, "")

	open := conversation.Roles{Admins: dids(w.alice)}
	w.ok(w.setRoles(w.alice, open).send())
	ofBob, ofCarol := w.link(w.bob), w.link(w.carol)
	w.ok(errorOf(w.ask(w.dave, ofCarol)))
	w.ok(w.setRoles(w.alice, w.roles(w.alice)).send())
	w.fails(errorOf(w.ask(w.dave, ofBob)), conversation.LinkNotFound, "")
	hidden := w.links(w.carol).Links
	w.ok(w.setRoles(w.alice, open).send())
	if links := slices.Concat(hidden, w.links(w.bob).Links, w.links(w.carol).Links); len(links) > 0 || len(w.links(w.dave).Asked) > 0 {
		t.Errorf("the links %+v or their requests have outlasted the permission", links)
	}
}

func testSharedLinks(t *testing.T, api *catbird.Client) {
	w, ctx := newAccepted(t, api), t.Context()
	l := harness.NewLink(w.alice.DID(), w.id).Listing()
	w.ok(w.alice.PutLink(ctx, l.Link))
	w.ok(errorOf(w.ask(w.dave, l)))
	if shared := w.links(w.bob).Shared; len(shared) > 0 {
		t.Fatalf("a member got %+v", shared)
	}
	w.ok(w.setRoles(w.alice, w.roles(w.alice, w.bob)).send())
	got := w.links(w.bob)
	if len(got.Links) > 0 || len(got.Shared) != 1 || got.Shared[0].Creator != w.alice.DID() || len(got.Shared[0].Requests) != 1 {
		t.Fatalf("a new admin got %+v", got)
	}
	shared := got.Shared[0]
	w.ok(w.alice.PutLink(ctx, l.Listing(dids(w.bob, w.carol)...).Link)) // the list grants nothing
	w.ok(w.setRoles(w.alice, w.roles(w.alice)).send())
	for _, u := range []*user{w.bob, w.carol, w.dave} {
		if u != w.dave { // that would withdraw his request
			w.ok(u.RefuseSharedRequest(ctx, shared, w.dave.DID()))
		}
		w.ok(u.DeleteSharedLink(ctx, shared))
		if own := w.links(w.alice).Links; len(w.links(u).Shared) > 0 || len(own) != 1 || len(own[0].Requests) != 1 {
			t.Fatalf("%s is no admin, but sees or has changed the link: %+v", u.DID(), own)
		}
	}
	w.ok(w.setRoles(w.alice, w.roles(w.alice, w.bob)).send())
	w.ok(w.bob.RefuseSharedRequest(ctx, shared, w.dave.DID()))
	if waiting := w.links(w.alice).Links[0].Requests; len(waiting) > 0 {
		t.Fatalf("%+v still waits", waiting)
	}
	w.ok(w.bob.DeleteSharedLink(ctx, shared))
	w.fails(errorOf(w.ask(w.dave, l)), conversation.LinkNotFound, "")
}

func TestFounderLetsInAFullLink(t *testing.T) {
	t.Parallel()
	limited := func(c *config.Config) { c.Limits.RateRPS = 1000 } // a rate limit also turns on the limits for invitations and commits
	api := newClient(t, harness.Start(t, harness.SQLite(t), limited).URL)
	w := newAccepted(t, api)
	l := w.link(w.alice)
	visitors := make([]*user, conversation.MaxJoinRequests)
	for i := range visitors {
		visitors[i] = &user{Caller: api.As(fmt.Sprint("did:plc:visitor", i))}
		visitors[i].device = visitors[i].newDevice("phone")
		w.ok(errorOf(w.ask(visitors[i], l)))
	}
	w.fails(errorOf(w.ask(w.dave, l)), conversation.LinkFull, "")
	if !w.links(w.alice).Links[0].Full {
		t.Error("the creator is not told that the link is full")
	}
	for batch := range slices.Chunk(visitors, conversation.MaxAddMembers) {
		w.ok(w.adding(w.alice, mlstest.Change{}, batch...).send())
	}
	w.ok(errorOf(w.ask(w.dave, l)))
	if waiting := w.links(w.alice).Links[0].Requests; len(waiting) != 1 {
		t.Errorf("%d requests wait, want only the last", len(waiting))
	}
}
