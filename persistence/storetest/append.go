package storetest

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var appendTests = []test{
	{name: "AppendStoresEveryField", run: appendStoresEveryField},
	{name: "AppendStoresManyChanges", run: appendStoresManyChanges},
	{name: "AppendRequiresBase", run: appendRequiresBase},
	{name: "AppendDetectsStoredChanges", run: appendDetectsStoredChanges},
	{name: "AppendBatchesAreIndependent", run: appendBatchesAreIndependent},
	{name: "AppendConsumesKeyPackages", run: appendConsumesKeyPackages},
	{name: "AppendWithoutRowsChangesMembers", run: appendWithoutRowsChangesMembers},
	{name: "AppendWithoutBatches", run: appendWithoutBatches},
	{name: "AppendStoresLargeMessage", run: appendStoresLargeMessage},
}

func appendStoresEveryField(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	at := now()
	sent := conversation.Send{
		Epoch: 0, Ciphertext: []byte{0, 1, 2, 0xff}, ClientID: "client-1",
		EmbedType: "image", EmbedURI: "at://did:plc:x/app.bsky.feed.post/1",
	}
	commit := conversation.Commit{Commit: []byte("opaque commit")}
	wb := h.appendAt(envAt(at), f.request(h.convo, alice, sent), f.request(h.convo, bob, commit))

	p := f.log(h.convo, alice)
	equal(f, len(p.Messages), 2, "messages")
	app, stored := p.Messages[0], p.Messages[1]
	equal(f, app.ID, wb.IDs[0], "id")
	equal(f, app.Sender, alice, "sender")
	equal(f, app.Kind, conversation.KindApp, "kind")
	equal(f, app.Epoch, 0, "epoch")
	equal(f, app.Seq, 1, "seq")
	f.sameBytes(app.Ciphertext, sent.Ciphertext, "ciphertext")
	f.sameTime(app.CreatedAt, at, "time of the message")
	equal(f, app.EmbedType, sent.EmbedType, "embed type")
	equal(f, app.EmbedURI, sent.EmbedURI, "embed uri")
	equal(f, stored.ID, wb.IDs[1], "id of the commit")
	equal(f, stored.Sender, bob, "sender of the commit")
	equal(f, stored.Kind, conversation.KindCommit, "kind of the commit")
	equal(f, stored.Epoch, 1, "epoch of the commit")
	equal(f, stored.Seq, 2, "seq of the commit")
	f.sameBytes(stored.Ciphertext, commit.Commit, "bytes of the commit")
	equal(f, stored.EmbedType+stored.EmbedURI, "", "embed of the commit")

	epoch, err := f.Store.Epoch(f.ctx, h.convo, bob)
	f.ok(err, "read the epoch")
	equal(f, epoch, 1, "epoch of the conversation")
	v, err := f.Store.Convo(f.ctx, h.convo, bob)
	f.ok(err, "read the conversation")
	f.sameTime(v.LastMessageAt, at, "time of the last message")
}

// A batch can contain messages, commits with and without data, and members who join,
// leave, or do both.
func appendStoresManyChanges(t *testing.T, f *fixture) {
	alice, bob, carol, dave := f.did("alice"), f.did("bob"), f.did("carol"), f.did("dave")
	h := f.newClaimed(alice, bob)
	h.append(
		f.request(h.convo, alice, send(0, "one")),
		f.request(h.convo, alice, add(carol, dave)),
		f.request(h.convo, carol, send(1, "two")),
		f.request(h.convo, alice, conversation.Leave{Target: bob}),
		f.request(h.convo, dave, conversation.Leave{}),
		f.request(h.convo, carol, send(3, "three")),
	)
	p := f.log(h.convo, alice)
	equal(f, len(p.Messages), 6, "rows of the log")
	for i, m := range p.Messages {
		equal(f, m.Seq, int64(i+1), "seq")
	}
	equal(f, len(p.Messages[1].Ciphertext), 0, "bytes of a commit that had none")
	loaded := f.claim(h.session, h.convo).state
	equal(f, loaded.Epoch, 3, "epoch")
	equal(f, loaded.Seq, 6, "seq")
	equal(f, slices.Equal(loaded.Members.List(), h.state.Members.List()), true, "stored members match the decided state")
	equal(f, f.log(h.convo, bob).LastSeq, 4, "last seq in bob's log")
	equal(f, f.log(h.convo, dave).LastSeq, 5, "last seq in dave's log")
}

func appendRequiresBase(t *testing.T, f *fixture) {
	alice := f.did("alice")
	h := f.newClaimed(alice)
	h.execute(alice, send(0, "one"))
	h.execute(alice, conversation.Commit{Commit: []byte("c")})
	for _, c := range []struct {
		name  string
		shift func(*conversation.WriteBatch)
	}{
		{"OlderEpoch", func(wb *conversation.WriteBatch) { wb.Base.Epoch-- }},
		{"NewerEpoch", func(wb *conversation.WriteBatch) { wb.Base.Epoch++ }},
		{"OlderSeq", func(wb *conversation.WriteBatch) { wb.Base.Seq-- }},
		{"NewerSeq", func(wb *conversation.WriteBatch) { wb.Base.Seq++ }},
		{"OlderFence", func(wb *conversation.WriteBatch) { wb.Base.Fence-- }},
		{"NewerFence", func(wb *conversation.WriteBatch) { wb.Base.Fence++ }},
		{"NoSuchConversation", func(wb *conversation.WriteBatch) { wb.Convo = newConvoID() }},
	} {
		wb, _ := h.batch(env(), f.request(h.convo, alice, send(1, c.name)))
		c.shift(wb)
		equal(f, f.appendOne(wb), persistence.Conflict, c.name)
	}
	equal(f, f.log(h.convo, alice).LastSeq, 2, "last seq after rejected appends")
	h.execute(alice, send(1, "the base is still valid"))
}

// A change counts as already stored if its ID is in the log of any conversation, or among the
// idempotency records.
func appendDetectsStoredChanges(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h, other := f.newClaimed(alice, bob), f.newClaimed(alice)
	mls := f.newClaimedMLS(alice, bob)

	inLog := h.execute(alice, send(0, "one")).ID
	elsewhere := other.execute(alice, send(0, "one")).ID
	recorded := mls.append(f.request(mls.convo, bob, conversation.Leave{})).IDs[0]
	for name, id := range map[string]string{"same log": inLog, "another log": elsewhere, "a record": recorded} {
		fresh := f.request(h.convo, alice, send(0, "fresh"))
		again := f.request(h.convo, alice, send(0, "again"))
		again.ID = id
		wb, _ := h.batch(env(), fresh, again)
		equal(f, f.appendOne(wb), persistence.Repeated, "among others, the id of "+name)
		wb, _ = h.batch(env(), again)
		equal(f, f.appendOne(wb), persistence.Repeated, "alone, the id of "+name)
	}
	equal(f, f.log(h.convo, alice).LastSeq, 1, "last seq after rejected appends")
}

func appendBatchesAreIndependent(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	session := f.session().ID
	var claims []*claimedConvo
	var batches []*conversation.WriteBatch
	for i := range 5 {
		h := f.claim(session, f.convo(alice))
		c := add(bob)
		if i == 3 {
			c.KeyPackages = []conversation.KeyPackageRef{{DID: bob, Hash: make([]byte, 32)}}
		}
		wb, _ := h.batch(env(), f.request(h.convo, alice, send(0, "one")), f.request(h.convo, alice, c))
		if i == 1 {
			wb.Base.Fence++
		}
		claims, batches = append(claims, h), append(batches, wb)
	}
	got, err := f.Store.Append(f.ctx, batches)
	f.ok(err, "append")
	want := []persistence.AppendOutcome{
		persistence.Appended, persistence.Conflict, persistence.Appended, persistence.KeyPackageGone, persistence.Appended,
	}
	equal(f, len(got), len(want), "outcomes")
	for i := range want {
		equal(f, got[i], want[i], "outcome")
		wantSeq, wantEpoch := int64(2), int64(1)
		if want[i] != persistence.Appended {
			wantSeq, wantEpoch = 0, 0
		}
		loaded := f.claim(session, claims[i].convo).state
		equal(f, loaded.Seq, wantSeq, "seq after the append")
		equal(f, loaded.Epoch, wantEpoch, "epoch after the append")
		equal(f, loaded.Members.Has(bob), want[i] == persistence.Appended, "bob is a member")
	}
}

func appendConsumesKeyPackages(t *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	first := f.publish(bob, "bob 1")
	second := f.publish(bob, "bob 2")
	carols := f.publish(carol, "carol")
	old := f.publishUntil(bob, "bob old", now().Add(-time.Second))

	h := f.newClaimed(alice)
	reject := func(what string, refs ...conversation.KeyPackageRef) {
		t.Helper()
		wb, _ := h.batch(env(), f.request(h.convo, alice, conversation.AddMembers{DIDs: []string{bob, carol}, KeyPackages: refs}))
		equal(f, f.appendOne(wb), persistence.KeyPackageGone, what)
	}
	ref := func(did string, k persistence.KeyPackage) conversation.KeyPackageRef {
		return conversation.KeyPackageRef{DID: did, Hash: k.Hash}
	}
	reject("expired", ref(bob, first), ref(bob, old))
	reject("of another DID", ref(bob, carols))
	reject("with a hash that belongs to another DID", ref(carol, first))
	reject("unknown", conversation.KeyPackageRef{DID: bob, Hash: bytes.Repeat([]byte{9}, 32)})
	equal(f, len(f.listKeyPackages(bob, "")), 2, "bob's key packages after rejected appends")

	h.execute(alice, conversation.AddMembers{DIDs: []string{bob}, KeyPackages: []conversation.KeyPackageRef{ref(bob, first)}})
	f.expectDeviceKeyPackages(bob, "", second)
	left := f.findKeyPackages(bob)
	equal(f, len(left), 1, "bob's key packages after one was used")
	f.sameBytes(left[0].Data, second.Data, "the one that is left")

	h.execute(bob, conversation.Leave{})
	reject("consumed", ref(bob, first))
}

// If a member leaves an MLS group, only the list of members changes.
func appendWithoutRowsChangesMembers(t *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimedMLS(alice, bob)
	before := h.state
	wb := h.append(f.request(h.convo, bob, conversation.Leave{}))
	equal(f, len(wb.Rows), 0, "rows of the batch")
	after := f.claim(h.session, h.convo).state
	equal(f, after.Epoch, before.Epoch, "epoch")
	equal(f, after.Seq, before.Seq, "seq")
	equal(f, after.MLS, true, "an MLS group")
	equal(f, after.Members.Has(bob), false, "bob is a member")
	equal(f, f.appendOne(wb), persistence.Conflict, "the same batch again")
}

func appendWithoutBatches(t *testing.T, f *fixture) {
	got, err := f.Store.Append(f.ctx, nil)
	f.ok(err, "append nothing")
	equal(f, len(got), 0, "outcomes")
}

func appendStoresLargeMessage(t *testing.T, f *fixture) {
	alice := f.did("alice")
	h := f.newClaimed(alice)
	large := bytes.Repeat([]byte("0123456789abcdef"), conversation.MaxMessage/16)
	h.execute(alice, conversation.Send{Ciphertext: large})
	p := f.log(h.convo, alice)
	equal(f, len(p.Messages), 1, "messages")
	f.sameBytes(p.Messages[0].Ciphertext, large, "ciphertext")
}
