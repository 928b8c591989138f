package server_test

import (
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/test/harness"
)

// TestDevices calls the methods for devices, consent and replacement on a real node.
func TestDevices(t *testing.T) {
	const suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
	ctx, n := t.Context(), harness.Start(t, harness.SQLite(t))
	alice := harness.Client(t, nil, n.URL).As("did:plc:alice")
	bob := harness.Client(t, func(c *catbird.Config) { c.DeviceID = "phone" }, n.URL).As("did:plc:bob")
	check := func(got any, err error, ok bool) {
		t.Helper()
		if err != nil || !ok {
			t.Fatalf("got %+v, %v", got, err)
		}
	}

	supply, err := bob.PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: []byte("k"), CipherSuite: suite, LastResort: true}}, true)
	check(supply, err, len(supply) == 1 && supply[0].LastResort)
	own, err := bob.ListKeyPackages(ctx)
	check(own, err, len(own) == 1 && !own[0].Expires.IsZero())
	devices, err := bob.GetDevices(ctx)
	check(devices, err, len(devices) == 1 && devices[0].DeviceID == "phone")
	for _, id := range []string{"aa", "bb"} {
		convo, err := alice.CreateConvo(ctx, catbird.CreateConvo{
			GroupID: id, CipherSuite: suite, InitialMembers: []string{bob.DID()}, Welcome: []byte("w"), GroupInfo: []byte("i"),
			KeyPackageHashes: []catbird.KeyPackageHash{{DID: bob.DID(), Hash: own[0].Hash}},
		})
		check(convo, err, convo.Accepted)
	}

	page, err := bob.GetWelcomes(ctx, 1, "")
	check(page, err, len(page.Welcomes) == 1)
	page, err = bob.GetWelcomes(ctx, 0, page.Cursor)
	check(page, err, len(page.Welcomes) == 1 && page.Welcomes[0].ConvoID == "bb")
	confirmed, err := bob.ConfirmWelcome(ctx, catbird.ConfirmWelcome{ConvoID: "aa", Success: true})
	check(confirmed, err, confirmed)
	info, err := bob.GetGroupInfo(ctx, "aa")
	check(info, err, string(info.GroupInfo) == "i")
	members, err := alice.GetMembers(ctx, "aa")
	check(members, err, len(members.Members) == 2 && len(members.Members[1].Devices) == 1)

	check(nil, bob.AcceptConvo(ctx, "aa"), true)
	updated, err := alice.UpdateMembers(ctx, "aa", members)
	check(updated, err, len(updated.Members) == 2 && updated.Members[0].Admin && updated.Members[1].Accepted && !members.Members[1].Accepted)
	check(nil, alice.ReplaceConvo(ctx, "aa", "bb"), true)
	invited, err := bob.GetInvitations(ctx, 0, "")
	check(invited, err, len(invited.Conversations) == 1 && invited.Conversations[0].Replaces == "aa")

	welcome, err := bob.GetWelcome(ctx, "bb")
	check(welcome, err, string(welcome.Welcome) == "w")
	check(nil, bob.RemoveDevice(ctx, "phone"), true)
	_, err = bob.GetWelcome(ctx, "bb")
	check(err, nil, catbird.NameOf(err) == conversation.ExpiredToken) // the session belonged to the phone
}
