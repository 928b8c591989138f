package storetest

import (
	"errors"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var directTests = []test{
	{name: "ExecuteDirect", run: executeDirect},
	{name: "ExecuteDirectRequiresNoOwner", run: executeDirectRequiresNoOwner},
	{name: "ExecuteDirectAfterSessionEnded", run: executeDirectAfterSessionEnded},
	{name: "ExecuteDirectErrors", run: executeDirectErrors},
	{name: "ExecuteDirectRepeatedByKey", run: executeDirectRepeatedByKey},
	{name: "ExecuteDirectRepeatedByID", run: executeDirectRepeatedByID},
	{name: "ExecuteDirectRepeatedByFormerMember", run: executeDirectRepeatedByFormerMember},
	{name: "ExecuteDirectUpdatesUnread", run: executeDirectUpdatesUnread},
	{name: "ExecuteDirectConsumesKeyPackages", run: executeDirectConsumesKeyPackages},
	{name: "ExecuteDirectCanRetryAfterError", run: executeDirectCanRetryAfterError},
}

func executeDirect(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	at := now()
	r := f.request(convo, alice, send(0, "one"))
	got, err := f.Store.ExecuteDirect(f.ctx, r, envAt(at))
	f.ok(err, "send")
	equal(f, got.ID, r.ID, "id")
	equal(f, got.Epoch, 0, "epoch")
	equal(f, got.Seq, 1, "seq")
	f.sameTime(got.At, at, "time")

	got = f.executeDirect(convo, alice, conversation.AddMembers{DIDs: []string{bob}, Welcome: []byte("welcome")})
	equal(f, got.Epoch, 1, "epoch")
	equal(f, got.Seq, 2, "seq")
	w, err := f.Store.Welcome(f.ctx, convo, bob, "")
	f.ok(err, "read the welcome")
	equal(f, w.Epoch, 1, "epoch of the welcome")
	equal(f, w.Seq, 2, "seq of the welcome")

	f.executeDirect(convo, bob, conversation.Leave{})
	p := f.log(convo, alice)
	equal(f, len(p.Messages), 3, "rows of the log")
	f.sameBytes(p.Messages[0].Ciphertext, []byte("one"), "ciphertext")
	equal(f, f.claim(f.session().ID, convo).state.Epoch, 2, "epoch in the row")
}

func executeDirectRequiresNoOwner(t *testing.T, f *fixture) {
	alice := f.did("alice")
	s := f.session()
	h := f.claim(s.ID, f.convo(alice))
	_, err := f.Store.ExecuteDirect(f.ctx, f.request(h.convo, alice, send(0, "x")), env())
	var ownedErr *persistence.OwnedElsewhereError
	if !errors.As(err, &ownedErr) {
		t.Fatalf("got error %v, want an OwnedElsewhereError", err)
	}
	equal(f, ownedErr.Owner, persistence.Owner{Session: s.ID, Node: s.Node, Address: s.Address, Fence: h.fence}, "owner")
	h.execute(alice, send(0, "the owner can still append"))
}

func executeDirectAfterSessionEnded(t *testing.T, f *fixture) {
	alice := f.did("alice")
	s := f.session()
	h := f.claim(s.ID, f.convo(alice))
	f.ok(f.Store.EndSession(f.ctx, s.ID), "end the session")
	got, err := f.Store.ExecuteDirect(f.ctx, f.request(h.convo, alice, send(0, "x")), env())
	f.ok(err, "send")
	equal(f, got.Seq, 1, "seq")

	// An append with the old fence is rejected, even if its epoch and seq are correct.
	wb, _ := h.batch(env(), f.request(h.convo, alice, send(0, "late")))
	wb.Base.Seq, wb.Seq, wb.Rows[0].Seq = 1, 2, 2
	equal(f, f.appendOne(wb), persistence.Conflict, "append under the old fence")
	next := f.claim(f.session().ID, h.convo)
	if next.fence <= h.fence+1 {
		t.Fatalf("fence %d after %d: ExecuteDirect must increase it, too", next.fence, h.fence)
	}
}

func executeDirectErrors(t *testing.T, f *fixture) {
	alice, bob, eve := f.did("alice"), f.did("bob"), f.did("eve")
	convo := f.convo(alice, bob)
	f.executeDirect(convo, alice, conversation.Commit{Commit: []byte("c")})
	err := f.tryExecuteDirect(newConvoID(), alice, send(0, "x"))
	f.failsWith(err, conversation.ConvoNotFound, "a conversation that does not exist")
	f.failsWith(f.tryExecuteDirect(convo, eve, send(1, "x")), conversation.NotMember, "a caller who is not a member")
	f.failsWith(f.tryExecuteDirect(convo, alice, add(bob)), conversation.AlreadyMember, "adding a member")
	f.failsWith(f.tryExecuteDirect(convo, bob, conversation.Leave{Target: alice}), conversation.NotAuthorized, "removing the creator")

	err = f.tryExecuteDirect(convo, alice, send(0, "x"))
	f.failsWith(err, conversation.EpochMismatch, "an outdated epoch")
	var e *conversation.Error
	if !errors.As(err, &e) || e.Current != 1 || e.Expected != 0 {
		t.Fatalf("got %+v, want current 1, expected 0", e)
	}
	equal(f, f.log(convo, alice).LastSeq, 1, "last seq after errors")
	equal(f, f.executeDirect(convo, alice, send(1, "x")).Seq, 2, "next seq after errors")
}

func executeDirectRepeatedByKey(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo, other := f.convo(alice, bob), f.convo(alice, bob)
	try := func(r *conversation.Request) (conversation.Result, error) {
		return f.Store.ExecuteDirect(f.ctx, r, env())
	}
	first, err := try(f.keyedRequest(convo, alice, "k", send(0, "one")))
	f.ok(err, "send")
	f.executeDirect(convo, alice, conversation.Commit{Commit: []byte("next epoch")})
	again, err := try(f.keyedRequest(convo, alice, "k", send(0, "one")))
	f.ok(err, "send again")
	equal(f, again.ID, first.ID, "id")
	equal(f, again.Seq, first.Seq, "seq")
	equal(f, again.Epoch, first.Epoch, "epoch")
	f.sameTime(again.At, first.At, "time")

	_, err = try(f.keyedRequest(convo, alice, "k", send(0, "another body")))
	f.failsWith(err, conversation.IdempotencyConflict, "the key with another body")

	for what, r := range map[string]*conversation.Request{
		"another caller":       f.keyedRequest(convo, bob, "k", send(1, "one")),
		"another endpoint":     f.keyedRequest(convo, alice, "k", conversation.Commit{Commit: []byte("one")}),
		"another conversation": f.keyedRequest(other, alice, "k", send(0, "one")),
	} {
		if r.Caller == bob { // the epoch depends on the order of the map
			r.Command = send(f.epoch(convo, bob), "one")
		}
		got, err := try(r)
		f.ok(err, what)
		equal(f, got.ID, r.ID, what+": id")
	}
}

func (f *fixture) epoch(convo, caller string) int64 {
	f.t.Helper()
	e, err := f.Store.Epoch(f.ctx, convo, caller)
	f.ok(err, "read the epoch")
	return e
}

func executeDirectRepeatedByID(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	r := f.request(convo, alice, send(0, "one"))
	r.Retry = true // the first attempt was lost
	first, err := f.Store.ExecuteDirect(f.ctx, r, env())
	f.ok(err, "send")
	f.executeDirect(convo, bob, conversation.Commit{Commit: []byte("next epoch")})
	again, err := f.Store.ExecuteDirect(f.ctx, r, env())
	f.ok(err, "send again")
	equal(f, again.ID, first.ID, "id")
	equal(f, again.Seq, first.Seq, "seq")
	f.sameTime(again.At, first.At, "time")
	equal(f, f.log(convo, alice).LastSeq, 2, "last seq")

	// A change without a row in the log has a record.
	f.executeDirect(convo, alice, conversation.Commit{Commit: mlsCommit(convo, 1)})
	leave := f.request(convo, bob, conversation.Leave{})
	first, err = f.Store.ExecuteDirect(f.ctx, leave, env())
	f.ok(err, "leave")
	leave.Retry = true
	again, err = f.Store.ExecuteDirect(f.ctx, leave, env())
	f.ok(err, "leave again")
	equal(f, again.Epoch, first.Epoch, "epoch")
}

func executeDirectRepeatedByFormerMember(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	leave := conversation.Leave{}
	first, err := f.Store.ExecuteDirect(f.ctx, f.keyedRequest(convo, bob, "bye", leave), env())
	f.ok(err, "leave")
	again, err := f.Store.ExecuteDirect(f.ctx, f.keyedRequest(convo, bob, "bye", leave), env())
	f.ok(err, "leave again")
	equal(f, again.ID, first.ID, "id")
	f.failsWith(f.tryExecuteDirect(convo, bob, leave), conversation.NotMember, "leaving without the key")
}

func executeDirectUpdatesUnread(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	h := f.newClaimed(alice, bob)
	h.execute(alice, send(0, "one"))
	h.execute(bob, send(0, "two"))
	f.ok(f.Store.Release(f.ctx, h.session, []persistence.Claim{{Convo: h.convo, Fence: h.fence}}), "release")

	f.executeDirect(h.convo, alice, send(0, "three"))
	equal(f, f.claimOne(h.session, h.convo).UnreadOutdated, false, "outdated after ExecuteDirect")
	equal(f, f.unread(h.convo, bob), 2, "bob's unread messages")
	equal(f, f.unread(h.convo, alice), 1, "alice's unread messages")
	f.ok(f.Store.EndSession(f.ctx, h.session), "end the session")
	f.executeDirect(h.convo, alice, add(carol))
	equal(f, f.unread(h.convo, carol), 0, "carol's unread messages")
	equal(f, f.unread(h.convo, bob), 2, "unread messages after a commit")
}

func executeDirectConsumesKeyPackages(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	k := f.publish(bob, "one")
	c := conversation.AddMembers{DIDs: []string{bob}, KeyPackages: []conversation.KeyPackageRef{
		{DID: bob, Hash: k.Hash}, {DID: bob, Hash: make([]byte, 32)},
	}}
	f.failsWith(f.tryExecuteDirect(convo, alice, c), conversation.KeyPackageNotFound, "one of two is gone")
	equal(f, f.epoch(convo, alice), 0, "epoch")
	equal(f, len(f.findKeyPackages(bob)), 1, "bob's key packages")
	c.KeyPackages = c.KeyPackages[:1]
	f.executeDirect(convo, alice, c)
	equal(f, len(f.findKeyPackages(bob)), 0, "bob's key packages")
	f.executeDirect(convo, bob, conversation.Leave{})
	f.failsWith(f.tryExecuteDirect(convo, alice, c), conversation.KeyPackageNotFound, "consumed")
}

// An error leaves no idempotency record, so the same request can succeed later.
func executeDirectCanRetryAfterError(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	r := f.keyedRequest(convo, bob, "k", send(0, "one"))
	_, err := f.Store.ExecuteDirect(f.ctx, r, env())
	f.failsWith(err, conversation.NotMember, "a caller who is not a member")
	f.executeDirect(convo, alice, add(bob))
	r = f.keyedRequest(convo, bob, "k", send(1, "one"))
	got, err := f.Store.ExecuteDirect(f.ctx, r, env())
	f.ok(err, "the same key after joining")
	equal(f, got.Seq, 2, "seq")
}
