package storetest

import (
	"strings"
	"testing"
	"time"

	"catbird/persistence"
)

var orderTests = []test{
	{name: "MembersAreOrderedByJoinThenDID", run: membersAreOrderedByJoinThenDID},
	{name: "DevicesAreOrderedByID", run: devicesAreOrderedByID},
}

// Names are compared byte by byte, so upper case comes first. Most collations order them otherwise.
func membersAreOrderedByJoinThenDID(_ *testing.T, f *fixture) {
	creator, at := f.did("m"), now().Add(-time.Minute)
	convo := f.convoAt(at, creator, f.did("n"), f.did("Z"))
	f.executeDirectAt(envAt(at.Add(time.Second)), convo, creator, add(f.did("a"), f.did("B")))
	want := strings.Join([]string{f.did("Z"), creator, f.did("n"), f.did("B"), f.did("a")}, " ")

	page, err := f.Store.Convos(f.ctx, persistence.ConvosQuery{Caller: creator, Limit: 1})
	f.ok(err, "list conversations")
	equal(f, len(page.Convos), 1, "conversations")
	for _, view := range []persistence.ConvoView{f.viewOf(convo, creator), page.Convos[0]} {
		equal(f, joinNames(view.Members, func(m persistence.MemberView) string { return m.DID }), want, "members")
	}
	overview, err := f.Store.Overview(f.ctx, convo)
	f.ok(err, "read the overview")
	equal(f, joinNames(overview.Members, func(m persistence.OverviewMember) string { return m.DID }), want, "members in the overview")
}

func devicesAreOrderedByID(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	for _, device := range []string{"phone", "Tablet", "laptop"} {
		f.publishFor(alice, device, "one")
	}
	const want = "Tablet laptop phone"
	devices, err := f.Store.ListDevices(f.ctx, []string{alice})
	f.ok(err, "list devices")
	equal(f, joinNames(devices, func(d persistence.Device) string { return d.ID }), want, "devices")
	details, err := f.Store.DeviceDetails(f.ctx, alice)
	f.ok(err, "read the details of devices")
	equal(f, joinNames(details, func(d persistence.DeviceDetails) string { return d.ID }), want, "details of devices")
	packages, err := f.Store.FindKeyPackages(f.ctx, persistence.KeyPackagesQuery{DIDs: []string{alice}, MaxBytes: 1 << 20})
	f.ok(err, "find key packages")
	equal(f, joinNames(packages, func(k persistence.KeyPackage) string { return k.Device }), want, "devices of key packages")
}

func joinNames[T any](items []T, name func(T) string) string {
	names := make([]string, len(items))
	for i, item := range items {
		names[i] = name(item)
	}
	return strings.Join(names, " ")
}
