package server_test

import (
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/test/harness"
)

// A device that was offline while its account was added and removed twice catches up on a real node.
func TestCatchingUp(t *testing.T) {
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
	before := time.Now().Add(-time.Millisecond)
	now, err := bob.ServerTime(ctx)
	check(now, err, !now.Before(before) && !now.After(time.Now()))
	status, err := bob.GetDeviceStatus(ctx, "phone")
	check(status, err, status == catbird.DeviceUnknown)
	_, err = bob.PublishKeyPackages(ctx, []catbird.NewKeyPackage{{KeyPackage: []byte("k"), CipherSuite: suite, LastResort: true}}, false)
	check(nil, err, true)
	status, err = bob.GetDeviceStatus(ctx, "phone")
	check(status, err, status == catbird.DeviceRegistered)
	devices, err := bob.GetDeviceDetails(ctx)
	check(devices, err, len(devices) == 1 && devices[0].RegisteredAt.After(before) && devices[0].LastSeenAt.After(before))
	own, err := bob.ListKeyPackages(ctx)
	check(own, err, len(own) == 1)

	_, err = alice.CreateConvo(ctx, catbird.CreateConvo{GroupID: "aa", CipherSuite: suite})
	check(nil, err, true)
	var sent catbird.SendResult
	for _, welcome := range []string{"first", "second"} {
		_, err := alice.AddMembers(ctx, catbird.AddMembers{
			ConvoID: "aa", DIDs: []string{bob.DID()}, Welcome: []byte(welcome), KeyPackageHashes: []catbird.KeyPackageHash{{DID: bob.DID(), Hash: own[0].Hash}},
		})
		check(nil, err, true)
		left, err := alice.LeaveConvo(ctx, catbird.LeaveConvo{ConvoID: "aa", TargetDID: bob.DID()})
		check(nil, err, true)
		sent, err = alice.SendMessage(ctx, catbird.SendMessage{ConvoID: "aa", Epoch: left.NewEpoch, Ciphertext: []byte("not for bob")})
		check(nil, err, true)
	}
	convo, found, err := alice.GetConvo(ctx, "aa")
	check(convo, err, found && convo.LastEntryAt.Equal(sent.ReceivedAt))
	convo, found, err = bob.GetConvo(ctx, "aa")
	check(convo, err, !found)

	welcomes, err := bob.GetWelcomes(ctx, 0, "")
	check(welcomes, err, len(welcomes.Welcomes) == 0)
	welcomes, err = bob.GetAllWelcomes(ctx, 0, "")
	check(welcomes, err, len(welcomes.Welcomes) == 1 && string(welcomes.Welcomes[0].Welcome) == "first")
	for success, want := range []string{"first", "second"} {
		_, err = bob.ConfirmWelcome(ctx, catbird.ConfirmWelcome{ConvoID: "aa", Success: success == 1, Seq: new(int64(1))})
		check(nil, err, true)
		welcome, err := bob.GetWelcomeAfter(ctx, "aa", -1)
		check(welcome, err, string(welcome.Welcome) == want)
	}
	_, err = bob.GetWelcomeAfter(ctx, "aa", -2)
	check(err, nil, catbird.NameOf(err) == conversation.InvalidRequest)
	page, err := bob.GetMessages(ctx, catbird.GetMessages{ConvoID: "aa"})
	check(page, err, len(page.Messages) == 4 && len(page.Periods) == 2 && *page.Periods[0].ToSeq == 2 && page.Periods[1].FromSeq == 4)
	page, err = alice.GetMessages(ctx, catbird.GetMessages{ConvoID: "aa"})
	check(page, err, len(page.Periods) == 1 && page.Periods[0] == catbird.Period{FromSeq: 1})

	events, err := alice.OpenEvents(ctx, catbird.WithHeartbeat)
	check(nil, err, true)
	defer events.Close()
	ready, err := events.Next()
	check(ready, err, ready.Kind == catbird.EventReady && ready.HeartbeatMs == 10000)

	check(nil, alice.RemoveDevice(ctx, "tablet"), true)
	status, err = alice.GetDeviceStatus(ctx, "tablet")
	check(status, err, status == catbird.DeviceRemoved)
}
