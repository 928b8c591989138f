package storetest

import (
	"testing"
	"time"

	"catbird/conversation"
)

var archivingTests = []test{
	{name: "ArchivingConcernsOneMember", run: archivingConcernsOneMember},
	{name: "SuccessorsStayArchived", run: successorsStayArchived},
}

func archivingConcernsOneMember(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	for _, at := range []time.Time{now(), now().Add(time.Hour), {}} {
		f.ok(f.Store.Archive(f.ctx, convo, bob, at), "archive")
		equal(f, f.viewOf(convo, bob).ArchivedAt.Equal(at), true, "the view has the time")
		equal(f, f.viewOf(convo, alice).ArchivedAt.IsZero(), true, "the view of another member has none")
	}

	f.executeDirect(convo, bob, conversation.Leave{})
	f.failsWith(f.Store.Archive(f.ctx, convo, bob, now()), conversation.NotMember, "archive as a former member")
	f.failsWith(f.Store.Archive(f.ctx, newConvoID(), bob, now()), conversation.ConvoNotFound, "archive nothing")
	f.executeDirect(convo, alice, add(bob))
	equal(f, f.viewOf(convo, bob).ArchivedAt.IsZero(), true, "the refused call has stored nothing")
}

func successorsStayArchived(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	for _, at := range []time.Time{now(), {}} {
		f.ok(f.Store.Archive(f.ctx, convo, bob, at), "archive")
		for range 2 {
			successor := f.mustInvite(alice)
			f.executeDirect(convo, alice, conversation.Replace{NewConvo: successor})
			convo = successor
			f.executeDirect(convo, alice, add(bob))
			equal(f, f.viewOf(convo, bob).ArchivedAt.Equal(at), true, "the successor has the time")
			equal(f, f.viewOf(convo, alice).ArchivedAt.IsZero(), true, "the view of another member has none")
		}
	}
}
