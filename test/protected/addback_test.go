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
	addLeaf := func(owner *user, replaced ...*mlstest.Client) error {
		again := &user{Caller: owner.Caller, device: owner.newDevice("phone")}
		return w.adding(w.bob, mlstest.Change{Remove: replaced}, again).with(func(r *request) { r.add = []string{} }).send()
	}
	w.fails(addLeaf(w.dave), conversation.InvalidRequest, "")
	w.fails(addLeaf(w.carol, w.carol.device), conversation.InvalidRequest, "")
	w.accept(w.carol)
	w.ok(addLeaf(w.carol, w.carol.device))
}
