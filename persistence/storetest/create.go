package storetest

import (
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var createTests = []test{
	{name: "CreateStoresEveryField", run: createStoresEveryField},
	{name: "CreateAtEpochOne", run: createAtEpochOne},
	{name: "CreateWithExistingID", run: createWithExistingID},
	{name: "CreateRepeatsByKey", run: createRepeatsByKey},
	{name: "CreateRepeatsByID", run: createRepeatsByID},
	{name: "CreateConsumesKeyPackages", run: createConsumesKeyPackages},
}

func createStoresEveryField(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	at := now()
	c := conversation.CreateConvo{
		Creator: alice, CipherSuite: cipherSuite, InitialMembers: []string{bob, carol}, Welcome: []byte("welcome"),
		Name: "Näme", Description: "a description",
	}
	id := newConvoID()
	r := f.createRequest(id, c, envAt(at))
	response, repeated, err := f.Store.Create(f.ctx, r)
	f.ok(err, "create")
	equal(f, repeated, false, "repeated")
	f.sameBytes(response, r.Response, "response")

	v, err := f.Store.Convo(f.ctx, id, carol)
	f.ok(err, "read the conversation")
	equal(f, v.ID, id, "id")
	equal(f, v.GroupID, id, "group id")
	equal(f, v.Creator, alice, "creator")
	equal(f, v.Epoch, 0, "epoch")
	equal(f, v.CipherSuite, cipherSuite, "cipher suite")
	equal(f, v.Name, c.Name, "name")
	equal(f, v.Description, c.Description, "description")
	equal(f, v.Unread, 0, "unread messages")
	equal(f, v.LastMessageAt.IsZero(), true, "no last message")
	f.sameTime(v.CreatedAt, at, "time of creation")
	members := f.members(id, alice)
	equal(f, len(members), 3, "members")
	for _, did := range []string{alice, bob, carol} {
		f.sameTime(members[did].JoinedAt, at, "when "+did+" joined")
	}
	for _, did := range []string{bob, carol} {
		w, err := f.Store.Welcome(f.ctx, id, did, "")
		f.ok(err, "read a welcome")
		f.sameBytes(w.Data, c.Welcome, "welcome")
		equal(f, w.Epoch, 0, "epoch of the welcome")
		equal(f, w.Seq, 0, "seq of the welcome")
	}
	_, err = f.Store.Welcome(f.ctx, id, alice, "")
	f.failsWith(err, conversation.WelcomeNotFound, "a welcome for the creator")
	equal(f, f.log(id, bob).LastSeq, 0, "last seq")
}

func createAtEpochOne(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	id := newConvoID()
	c := conversation.CreateConvo{Creator: alice, InitialMembers: []string{bob}, Welcome: []byte("w"), Commit: mlsCommit(id, 0)}
	_, _, err := f.Store.Create(f.ctx, f.createRequest(id, c, env()))
	f.ok(err, "create")
	h := f.claim(f.session().ID, id)
	equal(f, h.state.Epoch, 1, "epoch")
	equal(f, h.state.Seq, 1, "seq")
	equal(f, h.state.MLS, true, "an MLS group")
	p := f.log(id, bob)
	equal(f, len(p.Messages), 1, "rows of the log")
	f.sameBytes(p.Messages[0].Ciphertext, c.Commit, "commit")
	w, err := f.Store.Welcome(f.ctx, id, bob, "")
	f.ok(err, "read the welcome")
	equal(f, w.Epoch, 1, "epoch of the welcome")
	equal(f, w.Seq, 1, "seq of the welcome")
	equal(f, f.unread(id, bob), 0, "unread messages")
	equal(f, h.execute(bob, send(1, "first")).Seq, 2, "seq of the first message")
}

func createWithExistingID(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	id := f.convo(alice)
	for what, who := range map[string]string{"its creator": alice, "another caller": bob} {
		r := f.createRequest(id, conversation.CreateConvo{Creator: who}, env())
		r.Request.Key = "k" + who
		_, _, err := f.Store.Create(f.ctx, r)
		f.failsWith(err, conversation.ConvoAlreadyExists, "an existing ID, by "+what)
	}
	equal(f, len(f.members(id, alice)), 1, "members after rejected requests")
}

func createRepeatsByKey(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	id := newConvoID()
	create := func(caller, digest, response string) ([]byte, bool, error) {
		r := &conversation.Request{ID: newID(), Convo: id, Caller: caller, Key: "k", Digest: []byte(digest)}
		c := f.createRequestFor(r, conversation.CreateConvo{Creator: caller, CipherSuite: cipherSuite}, env())
		c.Response = []byte(response)
		return f.Store.Create(f.ctx, c)
	}
	_, repeated, err := create(alice, "d", "first response")
	f.ok(err, "create")
	equal(f, repeated, false, "repeated")
	response, repeated, err := create(alice, "d", "second response")
	f.ok(err, "create again")
	equal(f, repeated, true, "repeated")
	f.sameBytes(response, []byte("first response"), "response to the retry")
	_, _, err = create(alice, "another", "third response")
	f.failsWith(err, conversation.IdempotencyConflict, "the key with another body")
	_, _, err = create(bob, "d", "fourth response")
	f.failsWith(err, conversation.ConvoAlreadyExists, "the key of another caller")
}

func createRepeatsByID(t *testing.T, f *fixture) {
	alice := f.did("alice")
	for _, commit := range []bool{false, true} {
		c := conversation.CreateConvo{Creator: alice}
		if commit {
			c.Commit = []byte("opaque commit")
		}
		r := f.createRequest(newConvoID(), c, env())
		first, _, err := f.Store.Create(f.ctx, r)
		f.ok(err, "create")
		r.Request.Retry = true
		again, repeated, err := f.Store.Create(f.ctx, r)
		f.ok(err, "create again")
		equal(f, repeated, true, "repeated")
		f.sameBytes(again, first, "response to the retry")
		e := f.lookup(r.Request.Convo, persistence.RequestKey{ID: r.Request.ID})
		if e == nil {
			t.Fatal("Lookup did not find the create request by its ID")
		}
		f.sameBytes(e.Response, first, "response found by its id")
	}
}

func createConsumesKeyPackages(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	k := f.publish(bob, "one")
	gone := f.publishUntil(bob, "old", now().Add(-time.Second))
	id := newConvoID()
	c := conversation.CreateConvo{Creator: alice, InitialMembers: []string{bob}, KeyPackages: []conversation.KeyPackageRef{
		{DID: bob, Hash: k.Hash}, {DID: bob, Hash: gone.Hash},
	}}
	_, _, err := f.Store.Create(f.ctx, f.createRequest(id, c, env()))
	f.failsWith(err, conversation.KeyPackageNotFound, "one of two has expired")
	equal(f, len(f.findKeyPackages(bob)), 1, "bob's key packages after the rejected request")
	_, err = f.Store.Epoch(f.ctx, id, alice)
	f.failsWith(err, conversation.ConvoNotFound, "the conversation after the rejected request")

	c.KeyPackages = c.KeyPackages[:1]
	_, _, err = f.Store.Create(f.ctx, f.createRequest(id, c, env()))
	f.ok(err, "create")
	equal(f, len(f.findKeyPackages(bob)), 0, "bob's key packages")
	_, _, err = f.Store.Create(f.ctx, f.createRequest(newConvoID(), c, env()))
	f.failsWith(err, conversation.KeyPackageNotFound, "the same key package again")
}
