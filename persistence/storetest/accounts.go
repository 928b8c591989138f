package storetest

import (
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var accountTests = []test{{name: "AccountOverview", ownStore: true, run: accountOverview}}

func accountOverview(_ *testing.T, f *fixture) {
	alice, bob := f.accountWithDevices("alice", "laptop", "phone"), f.did("bob")
	overview := func(convo string) persistence.AccountOverview {
		f.t.Helper()
		o, err := f.Store.AccountOverview(f.ctx, alice, convo)
		f.ok(err, "describe the account")
		return o
	}
	convo := f.convo(bob, alice)
	f.block(alice, bob)
	equal(f, overview(convo).Membership.Hidden, true, "the invitation of a blocked account is hidden")
	equal(f, overview(f.convo(bob)).Membership, persistence.AccountMembership{}, "membership of a stranger")
	_, err := f.Store.AccountOverview(f.ctx, alice, newConvoID())
	f.failsWith(err, conversation.ConvoNotFound, "an unknown conversation")

	convo = f.convo(alice, f.did("carol"))
	seq := f.executeDirect(convo, f.did("carol"), send(0, "read")).Seq
	f.executeDirect(convo, f.did("carol"), send(0, "unread"))
	_, err = f.Store.MarkRead(f.ctx, convo, alice, seq)
	f.ok(err, "mark as read")
	f.createUpload(newFile(convo, alice))
	f.ok(f.Store.AddUsage(f.ctx, []string{alice}, []int64{7}), "add usage")
	f.ok(f.subscribe(f.subscription(alice, "phone", "works")), "subscribe")
	f.ok(f.subscribe(f.subscription(alice, "laptop", "ends")), "subscribe")
	f.ok(f.Store.EndPushSubscription(f.ctx, alice, "laptop", "ends"), "end a subscription")
	f.ok(f.Store.Ban(f.ctx, alice, "spam"), "ban")
	o := overview(convo)
	equal(f, o.Used, persistence.Quotas{Convos: 1, MessageBytes: 7, FileBytes: 10}, "usage")
	equal(f, o.Ban.Reason, "spam", "reason of the ban")
	equal(f, *o.Membership.ReadSeq, seq, "read position")
	equal(f, len(o.Devices), 2, "devices")
	laptop, phone := o.Devices[0], o.Devices[1]
	equal(f, laptop.PushEnded && laptop.PushEndpoint == "", true, "the laptop's subscription has ended")
	equal(f, !phone.PushEnded && phone.PushEndpoint == "works" && phone.LastSeenAt != nil, true, "the phone was seen and is subscribed")

	f.executeDirect(convo, alice, conversation.Leave{})
	equal(f, overview(convo).Membership.LeftAt != nil, true, "the account has left")
}
