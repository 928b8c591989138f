package storetest

import (
	"fmt"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

func mentionsPassAMute(_ *testing.T, f *fixture) {
	alice, bob, total, unmuted := f.did("alice"), f.did("bob"), f.did("total"), f.did("unmuted")
	reads, blocks, leaves, invited := f.did("reads"), f.did("blocks"), f.did("leaves"), f.did("invited")
	all := []string{alice, bob, total, unmuted, reads, blocks, leaves, invited}
	convo := f.convo(alice, all[1:]...)
	for _, did := range all {
		if did != invited {
			f.ok(f.Store.Accept(f.ctx, convo, did), "accept")
		}
		f.ok(f.Store.Mute(f.ctx, convo, did, persistence.MutedExceptMentions), "mute")
	}
	expect := func(seq int64, want ...persistence.Mention) {
		f.t.Helper()
		asked := []persistence.Mention{{DID: f.did("stranger"), Convo: convo, Seq: seq}}
		for _, did := range all {
			asked = append(asked, persistence.Mention{DID: did, Convo: convo, Seq: seq})
		}
		found, err := f.Store.Mentioned(f.ctx, asked)
		f.ok(err, "read mentions")
		equal(f, fmt.Sprint(found), fmt.Sprint(want), "the mentions that pass")
	}
	f.mute(convo, total, true)
	f.mute(convo, unmuted, false)
	f.executeDirect(convo, alice, send(0, "mention"))
	f.executeDirect(convo, unmuted, send(0, "later"))
	f.resetUnread(convo, reads, 1)
	f.block(blocks, alice)
	f.executeDirect(convo, leaves, conversation.Leave{})
	f.expectMuted(convo, bob, true)
	passing := []persistence.Mention{{DID: bob, Convo: convo, Seq: 1, Unread: 2}}
	if f.LegacyServer { // it keeps no read positions
		passing = append(passing, persistence.Mention{DID: reads, Convo: convo, Seq: 1, Unread: 1})
	}
	expect(1, passing...)
	f.resetUnread(convo, reads, 2)
	expect(1, passing[0])
	f.deleteMessages(convo, alice, 1)
	expect(1)

	successor := f.mustInvite(alice)
	f.executeDirect(convo, alice, conversation.Replace{NewConvo: successor})
	convo = successor
	f.executeDirect(convo, alice, add(bob, total))
	seq := f.executeDirect(convo, alice, send(1, "mention")).Seq
	expect(seq, persistence.Mention{DID: bob, Convo: convo, Seq: seq, Unread: 1})
	equal(f, f.viewOf(convo, bob).ExceptMentions, true, "the inherited exception")
	equal(f, f.viewOf(convo, total).ExceptMentions, false, "the exception of a total mute")
}
