package storetest

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var deviceTests = []test{
	{name: "OneKeyPackageForEachDevice", run: oneKeyPackageForEachDevice},
	{name: "LastResortIsNeverUsedUp", run: lastResortIsNeverUsedUp},
	{name: "PublishingIsAtomic", run: publishingIsAtomic},
	{name: "ConcurrentDevicesAreLimited", run: concurrentDevicesAreLimited},
	{name: "WelcomesBelongToDevices", run: welcomesBelongToDevices},
	{name: "RemoveDevice", run: removeDevice},
}

// newUpload returns key packages with the given names. A name that begins with "last" makes a
// last-resort key package.
func newUpload(did, device string, names ...string) persistence.KeyPackageUpload {
	p := persistence.KeyPackageUpload{Request: &conversation.Request{ID: newID(), Caller: did}, Device: device, Limit: 3}
	for _, name := range names {
		k := keyPackage(did, device+name, now().Add(time.Hour))
		k.LastResort = strings.HasPrefix(name, "last")
		p.Packages = append(p.Packages, k)
	}
	return p
}

func (f *fixture) publishFor(did, device string, names ...string) []persistence.KeyPackage {
	f.t.Helper()
	p := newUpload(did, device, names...)
	_, err := f.Store.PublishKeyPackages(f.ctx, p)
	f.ok(err, "publish key packages")
	return p.Packages
}

func (f *fixture) listKeyPackages(did, device string) []persistence.KeyPackage {
	f.t.Helper()
	got, err := f.Store.ListKeyPackages(f.ctx, did, device)
	f.ok(err, "list key packages")
	return got
}

func (f *fixture) expectDeviceKeyPackages(did, device string, want ...persistence.KeyPackage) {
	f.t.Helper()
	got := f.listKeyPackages(did, device)
	equal(f, len(got), len(want), "key packages of the device")
	for i := range want {
		f.sameBytes(got[i].Hash, want[i].Hash, "hash")
		equal(f, got[i].LastResort, want[i].LastResort, "last resort")
	}
}

func (f *fixture) deviceIDs(did string) (ids []string) {
	f.t.Helper()
	devices, err := f.Store.ListDevices(f.ctx, []string{did})
	f.ok(err, "list devices")
	for _, d := range devices {
		ids = append(ids, d.ID)
	}
	return ids
}

// invite creates a conversation and adds did with a welcome for the key packages.
func (f *fixture) invite(by, did string, packages ...persistence.KeyPackage) (convo string) {
	f.t.Helper()
	convo, c := f.convo(by), conversation.AddMembers{DIDs: []string{did}, Welcome: []byte("welcome")}
	for _, k := range packages {
		c.KeyPackages = append(c.KeyPackages, conversation.KeyPackageRef{DID: k.DID, Hash: k.Hash})
	}
	f.executeDirect(convo, by, c)
	return convo
}

func (f *fixture) expectPending(did, device, after string, want ...string) {
	f.t.Helper()
	got, err := f.Store.PendingWelcomes(f.ctx, did, device, after, 10)
	f.ok(err, "list welcomes")
	equal(f, fmt.Sprint(got), fmt.Sprint(want), "welcomes of "+device)
}

func oneKeyPackageForEachDevice(_ *testing.T, f *fixture) {
	bob := f.did("bob")
	f.publishFor(bob, "laptop", "1")
	f.publishFor(bob, "phone", "1", "2", "3", "last")
	offered := map[string]bool{}
	for range 50 { // misses one of three with a probability below 1e-8
		got := f.findKeyPackages(bob)
		equal(f, len(got), 2, "key packages")
		equal(f, fmt.Sprint(got[0].Device, got[1].Device, got[1].LastResort), fmt.Sprint("laptop", "phone", false), "devices")
		offered[string(got[1].Hash)] = true
	}
	equal(f, len(offered), 3, "different key packages of the phone")
}

func lastResortIsNeverUsedUp(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	k := f.publishFor(bob, "phone", "1", "last")
	f.publishFor(bob, "laptop") // a second device doubles the number that alice may use
	f.invite(alice, bob, k[0])
	for range conversation.MaxKeyPackageUses {
		f.invite(alice, bob, k[1])
	}
	f.expectKeyPackages(f.findKeyPackages(bob), k[1])
	f.expectDeviceKeyPackages(bob, "phone", f.publishFor(bob, "phone", "last, newer")...)
}

func publishingIsAtomic(_ *testing.T, f *fixture) {
	bob := f.did("bob")
	old, laptop := f.publishFor(bob, "phone", "1", "2", "last"), f.publishFor(bob, "laptop", "1", "2", "3")
	p := newUpload(bob, "phone", "2", "3", "4", "5")
	p.Replace = true
	_, err := f.Store.PublishKeyPackages(f.ctx, p)
	f.failsWith(err, conversation.TooManyKeyPackages, "four key packages with a limit of three")
	f.expectDeviceKeyPackages(bob, "phone", old...)
	p.Packages = p.Packages[:3]
	_, err = f.Store.PublishKeyPackages(f.ctx, p)
	f.ok(err, "replace")
	f.expectDeviceKeyPackages(bob, "phone", p.Packages...)
	f.expectDeviceKeyPackages(bob, "laptop", laptop...)
}

func concurrentDevicesAreLimited(_ *testing.T, f *fixture) {
	bob := f.did("bob")
	errs := make([]error, conversation.MaxDevices+3)
	var wg sync.WaitGroup
	for i := range errs {
		wg.Go(func() { _, errs[i] = f.Store.PublishKeyPackages(f.ctx, newUpload(bob, fmt.Sprint(i), "1")) })
	}
	wg.Wait()
	f.failsWith(errors.Join(errs...), conversation.TooManyDevices, "devices beyond the limit")
	equal(f, len(f.deviceIDs(bob)), conversation.MaxDevices, "devices")
	f.publishFor(bob, f.deviceIDs(bob)[0], "2")
	_, err := f.Store.PublishKeyPackages(f.ctx, newUpload(bob+"#fragment", "", "1"))
	f.failsWith(err, conversation.TooManyDevices, "a device that is named by a fragment")
}

func welcomesBelongToDevices(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	phone := f.publishFor(bob, "phone", "1", "2", "3")
	convo := f.invite(alice, bob, phone[0], phone[1], f.publishFor(bob, "laptop", "1")[0], f.publishFor(alice, "tablet", "1")[0])
	other := f.invite(alice, bob, phone[2])
	f.expectPending(bob, "phone", "", min(convo, other), max(convo, other))
	f.expectPending(bob, "phone", min(convo, other), max(convo, other))
	f.expectPending(alice, "tablet", "", convo)
	f.ok(f.Store.ConfirmWelcome(f.ctx, convo, bob, "phone", true), "confirm")
	f.expectPending(bob, "phone", "", other)
	for device, want := range map[string]conversation.Code{"laptop": "", "phone": conversation.WelcomeNotFound, "": conversation.WelcomeNotFound} {
		_, err := f.Store.Welcome(f.ctx, convo, bob, device)
		equal(f, conversation.CodeOf(err), want, "the welcome of "+device)
	}
}

func removeDevice(_ *testing.T, f *fixture) {
	for _, lost := range []string{"phone", ""} {
		alice, bob := f.did("alice"), f.did("bob"+lost)
		kept := f.publishFor(bob, "laptop", "1", "2")
		convo := f.invite(alice, bob, kept[0], f.publishFor(bob, lost, "1", "2", "last")[0])
		for _, device := range []string{lost, "laptop"} {
			_, err := f.Store.AddAccessToken(f.ctx, sum([]byte(bob+device)), bob, device, persistence.TokenOrigin{}, time.Hour, 10)
			f.ok(err, "add a token")
		}
		change, err := f.Store.RemoveDevice(f.ctx, bob, lost)
		f.ok(err, "remove the device")
		equal(f, fmt.Sprint(change), fmt.Sprint(persistence.DeviceChange{
			Convos: []persistence.Revision{{Convo: convo, Rev: 3}}, DeletedTokens: []persistence.AccessToken{{Hash: sum([]byte(bob + lost)), DID: bob}},
		}), "the change")
		equal(f, fmt.Sprintf("%q", f.deviceIDs(bob)), `["laptop"]`, "devices")
		f.expectKeyPackages(f.findKeyPackages(bob), kept[1])
		f.expectPending(bob, lost, "")
		f.expectPending(bob, "laptop", "", convo)
		change, err = f.Store.RemoveDevice(f.ctx, bob, lost)
		f.ok(err, "remove it again")
		equal(f, len(change.Convos), 0, "changed conversations")
		for _, want := range []int{1, 0} { // only a new device changes conversations
			change, err = f.Store.PublishKeyPackages(f.ctx, newUpload(bob, lost, "3"))
			f.ok(err, "publish again")
			equal(f, len(change.Convos), want, "changed conversations")
		}
	}
}
