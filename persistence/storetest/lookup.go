package storetest

import (
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var lookupTests = []test{
	{name: "LookupByID", run: lookupByID},
	{name: "LookupByKey", run: lookupByKey},
	{name: "KeyedMessagesAreStoredOnce", run: keyedMessagesAreStoredOnce},
	{name: "LookupManyInOrder", run: lookupManyInOrder},
}

func (f *fixture) lookup(convo string, ref persistence.RequestKey) *conversation.PriorResult {
	f.t.Helper()
	got, err := f.Store.Lookup(f.ctx, []string{convo}, []persistence.RequestKey{ref})
	f.ok(err, "look up")
	equal(f, len(got), 1, "results of a lookup")
	return got[0]
}

// expectFound fails the test unless the lookup returned want.
func (f *fixture) expectFound(e *conversation.PriorResult, want conversation.Result, what string) {
	f.t.Helper()
	if e == nil {
		f.t.Fatalf("%s: nothing found", what)
		return
	}
	equal(f, e.Result.ID, want.ID, what+": id")
	equal(f, e.Result.Epoch, want.Epoch, what+": epoch")
	equal(f, e.Result.Seq, want.Seq, what+": seq")
	f.sameTime(e.Result.At, want.At, what+": time")
}

func (f *fixture) expectNotFound(e *conversation.PriorResult, what string) {
	f.t.Helper()
	if e != nil {
		f.t.Fatalf("%s: found %+v, want nothing", what, *e)
	}
}

func lookupByID(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h, other := f.newClaimedMLS(alice, bob), f.newClaimed(alice)
	sent := h.execute(alice, send(1, "one"))
	committed := h.execute(alice, conversation.Commit{Commit: mlsCommit(h.convo, 1)})
	h.execute(alice, send(2, "later"))
	left := h.append(f.request(h.convo, bob, conversation.Leave{}))
	leftResult := conversation.Result{ID: left.IDs[0], Epoch: 2, Seq: left.Seq, At: left.At}

	f.expectFound(f.lookup(h.convo, persistence.RequestKey{ID: sent.ID}), sent, "a message")
	f.expectFound(f.lookup(h.convo, persistence.RequestKey{ID: committed.ID}), committed, "a commit")
	f.expectFound(f.lookup(h.convo, persistence.RequestKey{ID: left.IDs[0]}), leftResult, "a change without a row")
	f.expectNotFound(f.lookup(h.convo, persistence.RequestKey{ID: newID()}), "an unknown id")
	f.expectNotFound(f.lookup(other.convo, persistence.RequestKey{ID: sent.ID}), "a message of another conversation")
	f.expectNotFound(f.lookup(other.convo, persistence.RequestKey{ID: left.IDs[0]}), "a record of another conversation")
	f.expectNotFound(f.lookup(newConvoID(), persistence.RequestKey{ID: newID()}), "a conversation that does not exist")
}

func lookupByKey(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h, other := f.newClaimed(alice, bob), f.newClaimed(alice, bob)
	r := f.keyedRequest(h.convo, alice, "k", send(0, "one"))
	wb := h.append(r)
	h.execute(bob, send(0, "two"))
	want := conversation.Result{ID: r.ID, Epoch: 0, Seq: 1, At: wb.At}

	ref := persistence.RequestKey{ID: newID(), Caller: alice, Endpoint: conversation.OpSend, Key: "k"}
	e := f.lookup(h.convo, ref)
	f.expectFound(e, want, "by key")
	f.sameBytes(e.Digest, r.Digest, "digest")
	f.expectFound(f.lookup(h.convo, persistence.RequestKeyOf(r)), want, "by key and id")

	for what, change := range map[string]func(*persistence.RequestKey){
		"another key":      func(r *persistence.RequestKey) { r.Key = "l" },
		"no key":           func(r *persistence.RequestKey) { r.Key = "" },
		"another caller":   func(r *persistence.RequestKey) { r.Caller = bob },
		"another endpoint": func(r *persistence.RequestKey) { r.Endpoint = conversation.OpCommit },
	} {
		c := ref
		change(&c)
		f.expectNotFound(f.lookup(h.convo, c), what)
	}
	f.expectNotFound(f.lookup(other.convo, ref), "another conversation")
}

// The ID of a message is derived from its idempotency key and the day, so the log shows whether the
// message is stored, even if the first attempt was on the previous or the next day.
func keyedMessagesAreStoredOnce(t *testing.T, f *fixture) {
	alice := f.did("alice")
	h := f.newClaimed(alice)
	now := env().Now
	keyed := func(day int, text string) *conversation.Request {
		r := f.request(h.convo, alice, send(0, text))
		r.ID, r.Key, r.Digest = conversation.KeyedID(h.convo, alice, "k", now.Add(time.Duration(day)*24*time.Hour)), "k", nil
		return r
	}
	wb := h.append(keyed(0, "one"))
	equal(f, len(wb.Records), 0, "records")
	want := conversation.Result{ID: wb.IDs[0], Seq: 1, At: wb.At}
	for day := -1; day <= 1; day++ {
		again, _ := h.batch(env(), f.request(h.convo, alice, send(0, "fresh")), keyed(day, "one"))
		equal(f, f.appendOne(again), persistence.Repeated, "the same key again")
		e := f.lookup(h.convo, persistence.RequestKeyOf(keyed(day, "one")))
		f.expectFound(e, want, "by the key")
		_, err := conversation.ReplayResult(keyed(day, "one"), *e)
		f.ok(err, "repeat the same body")
		_, err = conversation.ReplayResult(keyed(day, "another"), *e)
		equal(f, conversation.CodeOf(err), conversation.IdempotencyConflict, "another body")
	}
	f.expectNotFound(f.lookup(h.convo, persistence.RequestKeyOf(keyed(2, "one"))), "two days later")
	h.append(keyed(2, "one"))
}

func lookupManyInOrder(t *testing.T, f *fixture) {
	alice := f.did("alice")
	a, b := f.newClaimed(alice), f.newClaimed(alice)
	inA, inB := a.execute(alice, send(0, "a")), b.execute(alice, send(0, "b"))
	keyed := f.keyedRequest(b.convo, alice, "k", send(0, "keyed"))
	b.append(keyed)
	convos := []string{b.convo, a.convo, a.convo, b.convo, b.convo}
	refs := []persistence.RequestKey{
		{ID: inB.ID},
		{ID: newID()},
		{ID: inA.ID},
		{ID: newID(), Caller: alice, Endpoint: conversation.OpSend, Key: "k"},
		{ID: inA.ID},
	}
	got, err := f.Store.Lookup(f.ctx, convos, refs)
	f.ok(err, "look up")
	equal(f, len(got), len(refs), "results")
	f.expectFound(got[0], inB, "first")
	f.expectNotFound(got[1], "second")
	f.expectFound(got[2], inA, "third")
	if got[3] == nil || got[3].Result.ID != keyed.ID {
		t.Fatalf("fourth: got %+v, want the result of the key", got[3])
	}
	f.expectNotFound(got[4], "fifth")

	none, err := f.Store.Lookup(f.ctx, nil, nil)
	f.ok(err, "look up nothing")
	equal(f, len(none), 0, "results")
}
