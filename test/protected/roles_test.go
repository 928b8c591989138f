package protected

import (
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls/mlstest"
)

func (w *world) forbids(err error) {
	w.t.Helper()
	w.fails(err, conversation.NotAuthorized, "")
}

func testPermissions(t *testing.T, api *catbird.Client) {
	w := newAccepted(t, api)
	open := conversation.Roles{Admins: dids(w.alice)}
	withProfile := func(r conversation.Roles) conversation.Roles {
		r.ProfileHash = make([]byte, 32)
		return r
	}
	w.forbids(w.adding(w.bob, mlstest.Change{}, w.dave).send())
	w.forbids(w.removing(w.bob, w.carol, mlstest.Change{}).send())
	w.forbids(w.leave(w.bob, w.carol))
	w.forbids(w.setRoles(w.bob, withProfile(w.roles(w.alice))).send())
	w.forbids(w.setRoles(w.bob, open).send())

	w.ok(w.setRoles(w.alice, open).send())
	w.forbids(w.setRoles(w.bob, w.roles(w.alice)).send())
	w.forbids(w.leave(w.bob, w.alice))
	w.ok(w.adding(w.bob, mlstest.Change{}, w.dave).send())
	w.ok(w.removing(w.bob, w.carol, mlstest.Change{}).send())
	w.ok(w.leave(w.bob, w.dave))
	w.ok(w.setRoles(w.bob, withProfile(open)).send())
}

func testAdmins(t *testing.T, api *catbird.Client) {
	w := newInvited(t, api)
	w.accept(w.bob)
	w.wantAdmins(w.bob, w.alice)
	w.forbids(w.setRoles(w.bob, w.roles(w.alice, w.bob)).send())
	w.fails(w.setRoles(w.alice, w.roles(w.alice, w.carol)).send(), conversation.InvalidCommit, conversation.ReasonInvalidAdmins)
	w.accept(w.carol)
	w.ok(w.setRoles(w.alice, w.roles(w.alice, w.carol)).send())
	w.wantAdmins(w.bob, w.alice, w.carol)
	w.forbids(w.setRoles(w.bob, w.roles(w.alice)).send())
	w.ok(w.setRoles(w.carol, w.roles(w.carol)).send())
	w.wantAdmins(w.bob, w.carol)
	w.forbids(w.leave(w.alice, w.bob))

	w.ok(w.setRoles(w.carol, w.roles(w.bob, w.carol)).send())
	w.ok(w.leave(w.bob, w.carol))
	w.wantAdmins(w.alice, w.bob) // although alice joined first
	w.fails(w.setRoles(w.bob, w.roles(w.carol)).send(), conversation.InvalidCommit, conversation.ReasonInvalidAdmins)
	w.ok(w.commit(w.alice, mlstest.Change{Remove: []*mlstest.Client{w.carol.device}, Extensions: w.roles(w.bob).Extensions()}).send())
}

func testSuccession(t *testing.T, api *catbird.Client) {
	w := newInvited(t, api)
	w.ok(w.leave(w.alice, w.alice))
	w.wantAdmins(w.bob)
	w.accept(w.carol, w.bob)
	w.wantAdmins(w.bob, w.carol)
	drop := func(admins ...*user) error {
		return w.commit(w.bob, mlstest.Change{Remove: []*mlstest.Client{w.alice.device}, Extensions: w.roles(admins...).Extensions()}).send()
	}
	w.forbids(drop(w.bob))
	w.forbids(drop(w.bob, w.carol))
	w.ok(drop(w.carol))
	w.wantAdmins(w.bob, w.carol)

	w = newInvited(t, api)
	w.accept(w.carol)
	w.ok(w.leave(w.alice, w.alice))
	w.wantAdmins(w.bob, w.carol)
	w.ok(w.leave(w.carol, w.bob))
}

func testDepartures(t *testing.T, api *catbird.Client) {
	w := newAccepted(t, api)
	deviceless := func(u *user) mlstest.Change {
		roles := w.roles(w.alice)
		roles.Deviceless = dids(u)
		return mlstest.Change{Remove: []*mlstest.Client{u.device}, Extensions: roles.Extensions()}
	}
	w.ok(w.commit(w.bob, deviceless(w.alice)).send())
	w.ok(w.leave(w.alice, w.bob)) // an admin needs no leaf for this
	w.fails(w.commit(w.bob, mlstest.Change{}).send(), conversation.NotMember, "")
	w.ok(w.request(w.alice, w.group.ExternalCommit(w.alice.device, mlstest.Change{})).send())

	mismatch := conversation.ReasonMembersMismatch
	w.fails(w.commit(w.carol, deviceless(w.bob)).send(), conversation.InvalidCommit, mismatch)
	old := w.bob.device
	w.bob.device = w.bob.newDevice("phone")
	w.fails(w.adding(w.alice, mlstest.Change{Remove: []*mlstest.Client{old}}, w.bob).send(), conversation.InvalidCommit, mismatch)
	w.ok(w.commit(w.carol, mlstest.Change{Remove: []*mlstest.Client{old}}).send())
	w.ok(w.adding(w.alice, mlstest.Change{}, w.bob).send())
	w.fails(w.commit(w.bob, mlstest.Change{}).send(), conversation.NotAccepted, "")
}

// successor creates another conversation for u alone.
func (w *world) successor(u *user, protected bool) string {
	next := newWorld(w.t, w.api)
	next.alice, next.group = u, mlstest.NewGroup(next.group.ID, u.device)
	var roles conversation.Roles
	if protected {
		roles = w.roles(u)
	}
	w.ok(next.creation(roles).send())
	return next.id
}

func testReplace(t *testing.T, api *catbird.Client) {
	w := newInvited(t, api)
	w.fails(w.bob.ReplaceConvo(t.Context(), w.id, w.successor(w.bob, true)), conversation.NotAccepted, "")
	w.accept(w.bob)
	w.forbids(w.bob.ReplaceConvo(t.Context(), w.id, w.successor(w.bob, true)))
	w.ok(w.setRoles(w.alice, w.roles(w.alice, w.bob)).send())
	w.fails(w.bob.ReplaceConvo(t.Context(), w.id, w.successor(w.bob, false)), conversation.InvalidRequest, "")
	w.ok(w.bob.ReplaceConvo(t.Context(), w.id, w.successor(w.bob, true)))
	w.ok(w.leave(w.alice, w.alice))
}

func testPlainCreator(t *testing.T, api *catbird.Client) {
	plain := func() *world {
		w := newWorld(t, api)
		w.ok(w.creation(conversation.Roles{}, w.bob, w.carol, w.dave).send())
		return w
	}
	w := plain()
	w.ok(w.send(w.alice, []byte("loads the actor")))
	w.accept(w.dave)
	w.ok(w.commit(w.bob, mlstest.Change{}).with(func(r *request) { r.commit, r.info = w.message(public, conversation.ContentCommit), nil }).send())
	w.ok(w.leave(w.alice, w.bob)) // although the group is broken
	w.ok(w.leave(w.alice, w.alice))
	w.wantAdmins(w.carol, w.dave)

	for _, accept := range []func(*world){
		func(w *world) { w.accept(w.dave) },
		func(w *world) { w.ok(w.send(w.dave, []byte("hello"))) },
	} {
		w = plain()
		w.ok(w.leave(w.alice, w.alice))
		w.wantAdmins(w.bob, w.bob)
		accept(w)
		w.accept(w.bob)
		w.wantAdmins(w.bob, w.dave)
		w.forbids(w.leave(w.bob, w.carol))
		w.ok(w.leave(w.dave, w.carol))
	}
}
