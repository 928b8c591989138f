package storetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var absenceTests = []test{
	{name: "AbsentDevicesLeaveAndReturn", ownStore: true, run: absentDevicesLeaveAndReturn},
	{name: "ReinstallIsAChangeOfMembers", run: reinstallIsAChangeOfMembers},
	{name: "ActiveMembersSucceedTheCreator", run: activeMembersSucceedTheCreator},
	{name: "MembersRemoveAnAbsentCreator", run: membersRemoveAnAbsentCreator},
	{name: "ASignOutCountsAsBeingSeen", run: aSignOutCountsAsBeingSeen},
}

func (f *fixture) lastSeen(did, device string, days int) {
	f.t.Helper()
	f.ok(f.Raw.SetLastSeen(f.ctx, did, device, time.Now().Add(-time.Duration(days)*24*time.Hour)), "set the time")
}

func absentDevicesLeaveAndReturn(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	f.publishFor(bob, "old", "1")
	f.publishFor(bob, "phone", "2")
	cursor := ""
	expect := func(when string, changed bool, ids ...string) {
		f.t.Helper()
		devices, err := f.Store.PresentDevices(f.ctx, []string{bob})
		f.ok(err, "list devices")
		var present []string
		for _, d := range devices {
			present = append(present, d.ID)
		}
		equal(f, fmt.Sprint(present), fmt.Sprint(ids), "devices "+when)
		r, err := f.Store.Roster(f.ctx, convo, alice, cursor)
		f.ok(err, "read the members")
		cursor = r.Cursor
		got := false
		for _, m := range r.Members {
			got = got || m.DID == bob && m.Changed
		}
		equal(f, got, changed || f.LegacyServer, "a change "+when)
	}
	f.lastSeen(bob, "old", 366)
	f.lastSeen(bob, "phone", 364)
	expect("after a year", true, "phone")
	equal(f, len(f.deviceIDs(bob)), 2, "registered devices")
	for _, changed := range []bool{true, false} {
		_, err := f.Store.DeleteExpired(f.ctx, persistence.Retention{Requests: time.Hour, Sessions: time.Hour}, 10)
		f.ok(err, "clean up")
		expect("after the cleanup", changed, "phone")
	}
	for _, changed := range []bool{true, false} {
		_, err := f.Store.AddAccessToken(f.ctx, []byte(newID()), bob, "old", persistence.TokenOrigin{}, time.Hour, 10)
		f.ok(err, "add a token")
		expect("after a session", changed, "old", "phone")
	}
}

func reinstallIsAChangeOfMembers(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	f.publishFor(bob, "phone", "1")
	before, err := f.Store.Roster(f.ctx, convo, alice, "")
	f.ok(err, "read the members")
	p := newUpload(bob, "phone", "2")
	p.Replace = true
	change, err := f.Store.PublishKeyPackages(f.ctx, p)
	f.ok(err, "replace the key packages")
	equal(f, len(change.Convos), 1, "conversations that get an event")
	devices, err := f.Store.PresentDevices(f.ctx, []string{bob})
	f.ok(err, "list devices")
	equal(f, len(devices) == 1 && time.Since(devices[0].InstalledAt).Abs() < time.Hour, true, "having a time of replacement")
	after, err := f.Store.Roster(f.ctx, convo, alice, before.Cursor)
	f.ok(err, "read the changes")
	changed := false
	for _, m := range after.Members {
		changed = changed || m.DID == bob && m.Changed
	}
	equal(f, changed, true, "a change")
}

func activeMembersSucceedTheCreator(_ *testing.T, f *fixture) {
	// days lists, for the members in the order of joining, how many days ago each was last seen. A member with -1 has
	// no device. succession is the order in which they become the creator.
	days, succession := []int{0, 400, -1, 90, 40, 20, 1}, []int{0, 5, 6, 4, 3, 2, 1}
	dids := make([]string, len(days))
	for i := range days {
		dids[i] = f.did(fmt.Sprint("member", i))
	}
	invitee := f.did("invitee")
	f.publishFor(invitee, "phone", "1")
	convo := f.mustInvite(dids[0], invitee)
	for i, did := range dids {
		if i > 0 {
			f.executeDirect(convo, dids[0], add(did))
			f.ok(f.Store.Accept(f.ctx, convo, did), "accept")
		}
		if days[i] >= 0 {
			f.publishFor(did, "old", "1")
			f.publishFor(did, "phone", "2")
			f.lastSeen(did, "old", 500)
			f.lastSeen(did, "phone", days[i])
		}
	}
	for _, i := range succession {
		consent, err := f.Store.LoadConsent(f.ctx, convo)
		f.ok(err, "read consent")
		equal(f, consent.Creator, dids[i], "the creator")
		f.executeDirect(convo, dids[i], conversation.Leave{})
	}
}

func membersRemoveAnAbsentCreator(_ *testing.T, f *fixture) {
	alice, bob, carol, invitee := f.did("alice"), f.did("bob"), f.did("carol"), f.did("invitee")
	convo := f.mustInvite(alice, bob, carol, invitee)
	for _, did := range []string{bob, carol} {
		f.ok(f.Store.Accept(f.ctx, convo, did), "accept")
		f.publishFor(did, "phone", "1")
	}
	f.lastSeen(bob, "phone", 400)
	refuses := func(caller, target, when string) {
		f.t.Helper()
		f.failsWith(f.tryExecuteDirect(convo, caller, conversation.Leave{Target: target}), conversation.NotAuthorized, when)
	}
	refuses(carol, alice, "remove a creator whose client registers no device")
	f.publishFor(alice, "phone", "1")
	f.lastSeen(alice, "phone", 364)
	refuses(carol, alice, "remove the creator within a year")
	f.lastSeen(alice, "phone", 366)
	refuses(invitee, alice, "remove the creator as an invitee")
	refuses(carol, bob, "remove another absent member")
	f.executeDirect(convo, carol, conversation.Leave{Target: alice})
	consent, err := f.Store.LoadConsent(f.ctx, convo)
	f.ok(err, "read consent")
	equal(f, consent.Creator, carol, "the creator")
}

func aSignOutCountsAsBeingSeen(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	f.publishFor(bob, "phone", "1")
	expect := func(absent bool, when string) {
		f.t.Helper()
		consent, err := f.Store.LoadConsent(f.ctx, convo)
		f.ok(err, "read consent")
		equal(f, slices.Contains(consent.Absent, alice), absent, "absent "+when)
	}
	signOut := func(device string, at time.Time) {
		f.t.Helper()
		f.removeDevice(alice, device)
		f.ok(f.Raw.SetRemovedAt(f.ctx, alice, device, at), "set the time")
	}
	f.publishFor(alice, "laptop", "1")
	f.publishFor(alice, "phone", "2")
	f.lastSeen(alice, "laptop", 400)
	signOut("phone", time.Now().AddDate(0, 0, -364))
	expect(false, "with a forgotten device, within a year of a sign-out")
	signOut("laptop", time.Now().AddDate(0, 0, -366))
	expect(false, "within a year of the last sign-out")
	f.ok(f.Raw.SetRemovedAt(f.ctx, alice, "phone", time.Now().AddDate(0, 0, -366)), "set the time")
	expect(true, "a year after the last sign-out")
	f.ok(f.Store.Accept(f.ctx, convo, bob), "accept")
	f.executeDirect(convo, bob, conversation.Leave{Target: alice})
}
