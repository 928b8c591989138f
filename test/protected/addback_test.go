package protected

import (
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/mls/mlstest"
)

func testAddBack(t *testing.T, api *catbird.Client) {
	w := newInvited(t, api)
	w.accept(w.bob)
	addTablet := func(owner *user) error {
		tablet := &user{Caller: owner.Caller, device: owner.newDevice("tablet")}
		return w.adding(w.bob, mlstest.Change{}, tablet).with(func(r *request) { r.add = []string{} }).send()
	}
	w.fails(addTablet(w.dave), conversation.InvalidRequest, "")
	w.fails(addTablet(w.carol), conversation.InvalidRequest, "")
	w.accept(w.carol)
	w.ok(addTablet(w.carol))
	w.ok(addTablet(w.bob))
}
