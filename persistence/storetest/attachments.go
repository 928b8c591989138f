package storetest

import (
	"fmt"
	"sync"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var attachmentTests = []test{
	{name: "AttachmentsFollowPeriods", ownStore: true, run: attachmentsFollowPeriods},
	{name: "AttachmentsAreHiddenFromInvitees", run: attachmentsAreHiddenFromInvitees},
	{name: "AttachmentsAreAllOrNothing", run: attachmentsAreAllOrNothing},
	{name: "AttachmentsAreFoundByHash", run: attachmentsAreFoundByHash},
	{name: "AttachmentsGoWithTheirLastMessage", ownStore: true, run: attachmentsGoWithTheirLastMessage},
	{name: "AttachmentsRaceWithDeletion", run: attachmentsRaceWithDeletion},
}

// arrived creates an upload whose bytes have arrived.
func (f *fixture) arrived(convo, account string) string {
	f.t.Helper()
	id := f.createUpload(newFile(convo, account))
	f.ok(f.Store.ConfirmUploads(f.ctx, account, []string{id}), "confirm an upload")
	return id
}

func sendFiles(epoch int64, ids ...string) conversation.Send {
	return conversation.Send{Epoch: epoch, Ciphertext: []byte("files"), Attachments: ids}
}

func attachmentsFollowPeriods(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice)
	var ids []string
	remove := conversation.Leave{Target: bob}
	for _, change := range []conversation.Command{add(bob), remove, add(bob), remove, add(f.did("carol"))} {
		ids = append(ids, f.arrived(h.convo, alice))
		h.execute(alice, sendFiles(h.state.Epoch, ids[len(ids)-1]))
		h.execute(alice, change)
	}
	for i, id := range ids {
		equal(f, f.canDownload(h.convo, bob, id), i%2 == 1, fmt.Sprint("former member's download of file ", i))
		equal(f, f.canDownload(h.convo, f.did("carol"), id), true, "download by a later member")
		equal(f, f.canDownload(h.convo, f.did("mallory"), id), false, "download by a stranger")
	}
	again := h.execute(alice, sendFiles(h.state.Epoch, ids[0]))
	h.execute(alice, conversation.Leave{Target: f.did("carol")})
	equal(f, f.canDownload(h.convo, f.did("carol"), ids[1]), false, "former member's download of a file from before her time")
	equal(f, f.canDownload(h.convo, f.did("carol"), ids[0]), true, "download of a file that was sent again")
	equal(f, f.canDownload(h.convo, bob, ids[0]), false, "former member's download of that file")
	f.ok(f.Raw.DeleteMessage(f.ctx, again.ID), "delete the row")
	equal(f, f.canDownload(h.convo, f.did("carol"), ids[0]), false, "download after an operator has deleted the message")
}

// A store does not parse groups, so any bytes make a conversation protected for it.
func attachmentsAreHiddenFromInvitees(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	h := f.newClaimed(alice, bob)
	id := f.arrived(h.convo, alice)
	h.execute(alice, sendFiles(0, id))
	equal(f, f.canDownload(h.convo, bob, id), true, "download by an invitee of a plain conversation")
	wb, _ := h.batch(env(), f.request(h.convo, alice, conversation.Commit{Commit: []byte("c")}))
	wb.Group = &conversation.StoredGroup{Epoch: wb.Epoch, Seq: wb.Seq, Info: []byte("info"), Admins: []string{alice}}
	equal(f, f.appendOne(wb), persistence.Appended, "outcome of the upgrade")
	equal(f, f.canDownload(h.convo, bob, id), false, "download by an invitee of a protected conversation")
	f.ok(f.Store.Accept(f.ctx, h.convo, bob), "accept")
	equal(f, f.canDownload(h.convo, bob, id), true, "download after accepting")
}

func attachmentsAreFoundByHash(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convo, other := f.convo(alice), f.convo(alice)
	sent, expired := f.arrived(convo, alice), f.arrived(convo, alice)
	f.arrived(convo, alice)
	f.executeDirect(convo, alice, sendFiles(0, sent))
	f.executeDirectAt(expiredEnv(), convo, alice, sendFiles(0, expired))
	f.executeDirect(other, alice, sendFiles(0, f.arrived(other, alice)))
	for hash, want := range map[string][]persistence.Upload{"hash": {{ID: sent, Size: 10, Confirmed: true}}, "other": nil} {
		got, err := f.Store.UploadsWithHash(f.ctx, convo, []byte(hash), 5)
		f.ok(err, "find by hash")
		equal(f, fmt.Sprint(got), fmt.Sprint(want), "uploads with "+hash)
	}
}

func attachmentsAreAllOrNothing(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo, h := f.convo(alice, bob), f.newClaimed(alice, bob)
	good, deleted := f.arrived(convo, alice), f.arrived(convo, alice)
	f.ok(f.Store.DeleteUpload(f.ctx, convo, alice, deleted), "delete")
	for what, id := range map[string]string{
		"unknown": conversation.NewUploadID(), "incomplete": f.createUpload(newFile(convo, alice)), "deleted": deleted,
		"private": f.arrived("", alice), "of another conversation": f.arrived(h.convo, alice), "of another account": f.arrived(convo, bob),
	} {
		f.failsWith(f.tryExecuteDirect(convo, alice, sendFiles(0, good, id)), conversation.UploadNotFound, what)
	}
	equal(f, len(f.log(convo, bob).Messages), 0, "stored messages")
	equal(f, f.canDownload(convo, bob, good), false, "download after refusals")

	id := f.arrived(h.convo, alice)
	wb, _ := h.batch(env(), f.request(h.convo, alice, sendFiles(0, id, good)))
	equal(f, f.appendOne(wb), persistence.Refused, "outcome of the append")
	equal(f, wb.Refusal, conversation.ErrUploadNotFound, "refusal")
	stale, _ := h.batch(env(), f.request(h.convo, alice, sendFiles(0, id)))
	h.execute(alice, send(0, "text"))
	equal(f, f.appendOne(stale), persistence.Conflict, "outcome of a stale append")
	equal(f, f.canDownload(h.convo, bob, id), false, "download after a stale append")
	h.execute(alice, sendFiles(0, id, id))
	equal(f, f.canDownload(h.convo, bob, id), true, "download")
}

func attachmentsGoWithTheirLastMessage(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	expired, twice := f.arrived(convo, alice), f.arrived(convo, alice)
	f.executeDirect(convo, alice, sendFiles(0, twice))
	f.executeDirect(convo, alice, sendFiles(0, twice))
	f.executeDirectAt(expiredEnv(), convo, alice, sendFiles(0, expired, twice))
	f.ok(f.Store.DeleteUpload(f.ctx, convo, alice, twice), "delete an attached upload")
	equal(f, f.canDownload(convo, alice, expired), false, "download of an expired message's file")
	for seq := range int64(2) {
		equal(f, f.canDownload(convo, bob, twice), true, "download while a message has the file")
		f.ok(f.Store.DeleteMessages(f.ctx, persistence.Deletion{Convo: convo, Caller: alice, Seqs: []int64{seq + 1}}), "delete a message")
	}
	equal(f, f.canDownload(convo, bob, twice) || f.canDownload(convo, alice, twice), false, "download after the last deletion")
	f.failsWith(f.tryExecuteDirect(convo, alice, sendFiles(0, twice)), conversation.UploadNotFound, "send a deleted file")
	full := newFile(convo, alice)
	full.Size = full.Quota
	f.createUpload(full)
	equal(f, fmt.Sprint(f.takeExpired(0)), fmt.Sprint(map[string]bool{expired: true, twice: true}), "expired uploads")
	f.ok(f.Store.ForgetUploads(f.ctx, []string{expired, twice}), "forget")
}

// If a message races with the deletion of its upload, either the message is refused or the file stays.
func attachmentsRaceWithDeletion(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	for range 8 {
		id := f.arrived(convo, alice)
		var deletion error
		var wg sync.WaitGroup
		wg.Go(func() { deletion = f.Store.DeleteUpload(f.ctx, convo, alice, id) })
		err := f.tryExecuteDirect(convo, alice, sendFiles(0, id))
		wg.Wait()
		f.ok(deletion, "delete")
		if err != nil {
			f.failsWith(err, conversation.UploadNotFound, "send")
		}
		equal(f, f.canDownload(convo, bob, id), err == nil, "download")
	}
}
