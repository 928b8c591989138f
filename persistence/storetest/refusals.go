package storetest

import (
	"fmt"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var refusalTests = []test{
	{name: "KeyPackagesOfOneAppendAreCheckedPerBatch", run: keyPackagesOfOneAppendAreCheckedPerBatch},
	{name: "InvitationsOfOneAppendCountTogether", run: invitationsOfOneAppendCountTogether},
	{name: "RefusedFileLeavesOtherFilesAlone", run: refusedFileLeavesOtherFilesAlone},
}

// newBatch returns a batch with one command for a new conversation of caller.
func (f *fixture) newBatch(caller string, command func(convo string) conversation.Command) *conversation.WriteBatch {
	h := f.newClaimed(caller)
	wb, _ := h.batch(limitedEnv(now()), f.request(h.convo, caller, command(h.convo)))
	return wb
}

func (f *fixture) invitation(caller, did string, refs ...conversation.KeyPackageRef) *conversation.WriteBatch {
	return f.newBatch(caller, func(string) conversation.Command {
		return conversation.AddMembers{DIDs: []string{did}, KeyPackages: refs}
	})
}

// expectOutcomes appends batches in one call, and checks that exactly the appended ones are in their logs.
func (f *fixture) expectOutcomes(batches []*conversation.WriteBatch, want ...persistence.AppendOutcome) {
	f.t.Helper()
	got, err := f.Store.Append(f.ctx, batches)
	f.ok(err, "append")
	equal(f, fmt.Sprintf("%d", got), fmt.Sprintf("%d", want), "outcomes")
	for i, wb := range batches {
		equal(f, f.log(wb.Convo, wb.Rows[0].Sender).LastSeq == wb.Seq, want[i] == persistence.Appended, fmt.Sprint("batch ", i, " is stored"))
	}
}

func keyPackagesOfOneAppendAreCheckedPerBatch(_ *testing.T, f *fixture) {
	alice, bob, carol, dave, erin := f.did("alice"), f.did("bob"), f.did("carol"), f.did("dave"), f.did("erin")
	ofBob, ofErin := f.publishMany(bob, 1), f.publishMany(erin, 2)
	ofCarol := f.publishMany(carol, conversation.MaxKeyPackageUses+1)
	f.expectOutcomes([]*conversation.WriteBatch{
		f.invitation(alice, bob, ofBob...),
		f.invitation(alice, carol, ofCarol...),
		f.invitation(alice, dave, conversation.KeyPackageRef{DID: dave, Hash: ofBob[0].Hash}),
		f.invitation(dave, erin, ofErin[0]),
		f.invitation(carol, bob, ofBob...),
	}, persistence.Appended, persistence.KeyPackageLimit, persistence.KeyPackageGone, persistence.Appended, persistence.KeyPackageGone)
	for did, want := range map[string]int{bob: 0, carol: len(ofCarol), erin: 1} {
		equal(f, len(f.listKeyPackages(did, "")), want, "key packages of "+did)
	}
	half := conversation.MaxKeyPackageUses/2 + 1
	f.expectOutcomes([]*conversation.WriteBatch{f.invitation(erin, carol, ofCarol[:half]...), f.invitation(erin, carol, ofCarol[half:]...)},
		persistence.Appended, persistence.KeyPackageLimit)
}

func invitationsOfOneAppendCountTogether(_ *testing.T, f *fixture) {
	var batches []*conversation.WriteBatch
	for range 4 { // limitedEnv allows three
		batches = append(batches, f.invitation(f.did("alice"), f.did("bob")))
	}
	f.expectOutcomes(batches, persistence.Appended, persistence.Appended, persistence.Appended, persistence.Refused)
}

func refusedFileLeavesOtherFilesAlone(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	withFile := func(convo string) conversation.Command { return sendFiles(0, f.arrived(convo, alice)) }
	f.expectOutcomes([]*conversation.WriteBatch{
		f.newBatch(alice, withFile),
		f.newBatch(alice, func(string) conversation.Command { return sendFiles(0, conversation.NewUploadID()) }),
		f.newBatch(alice, func(string) conversation.Command { return send(0, "text") }),
		f.newBatch(alice, withFile),
	}, persistence.Appended, persistence.Refused, persistence.Appended, persistence.Appended)
}
