package storetest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"catbird/persistence"
)

var historyRequestTests = []test{
	{name: "HistoryRequestStepsAreOrdered", run: historyRequestStepsAreOrdered},
	{name: "HistoryRequestsBelongToDevices", run: historyRequestsBelongToDevices},
	{name: "HistoryRequestsExpire", ownStore: true, run: historyRequestsExpire},
}

func (f *fixture) accountWithDevices(name string, devices ...string) string {
	did := f.did(name)
	for _, device := range devices {
		f.publishFor(did, device, device)
	}
	return did
}

func (f *fixture) requestHistory(did, device, id string, life time.Duration) {
	f.t.Helper()
	r := persistence.HistoryRequest{ID: id, Requester: device, CreatedAt: now(), ExpiresAt: now().Add(life)}
	f.ok(f.Store.CreateHistoryRequest(f.ctx, did, r), "create a history request")
}

// expectHistoryRequests compares the id, the devices and the written fields of each request.
func (f *fixture) expectHistoryRequests(did string, want ...string) {
	f.t.Helper()
	requests, err := f.Store.ListHistoryRequests(f.ctx, did)
	f.ok(err, "list history requests")
	got := make([]string, len(requests))
	for i := range requests {
		r := &requests[i]
		got[i] = strings.TrimSpace(fmt.Sprintf("%s %s %s %s %s %s", r.ID, r.Requester, r.Responder, r.ResponderKey, r.RequesterKey, r.Archive))
	}
	equal(f, strings.Join(got, ", "), strings.Join(want, ", "), "history requests")
}

func historyRequestStepsAreOrdered(_ *testing.T, f *fixture) {
	alice := f.accountWithDevices("alice", "new", "old", "other")
	f.requestHistory(alice, "new", "a", time.Hour)
	for _, step := range []struct{ device, key, archive, want string }{
		{"new", "early", "", "a new"},
		{"unknown", "k0", "", "a new"},
		{"old", "k1", "", "a new old k1"},
		{"old", "again", "", "a new old k1"},
		{"other", "late", "", "a new old k1"},
		{"old", "", "early", "a new old k1"},
		{"new", "k2", "", "a new old k1 k2"},
		{"new", "again", "", "a new old k1 k2"},
		{"other", "", "wrong", "a new old k1 k2"},
		{"old", "", "parts", "a new old k1 k2 parts"},
		{"old", "", "again", "a new old k1 k2 parts"},
	} {
		u := persistence.HistoryUpdate{ID: "a", Device: step.device, Key: []byte(step.key), Archive: []byte(step.archive)}
		f.ok(f.Store.UpdateHistoryRequest(f.ctx, alice, u), "update")
		f.requestHistory(alice, "new", "a", time.Hour) // a retry changes nothing
		f.expectHistoryRequests(alice, step.want)
	}
	f.ok(f.Store.DeleteHistoryRequest(f.ctx, alice, "a"), "delete")
	f.expectHistoryRequests(alice)
}

func historyRequestsBelongToDevices(_ *testing.T, f *fixture) {
	alice, bob := f.accountWithDevices("alice", "one", "two", "old"), f.accountWithDevices("bob", "old")
	for _, r := range [][2]string{{"one", "a"}, {"one", "b"}, {"two", "b"}, {"two", "c"}, {"unknown", "d"}} {
		f.requestHistory(alice, r[0], r[1], time.Hour)
	}
	answer := persistence.HistoryUpdate{ID: "c", Device: "old", Key: []byte("k")}
	f.ok(f.Store.UpdateHistoryRequest(f.ctx, bob, answer), "update of another account")
	f.ok(f.Store.DeleteHistoryRequest(f.ctx, bob, "b"), "deletion by another account")
	f.expectHistoryRequests(bob)
	f.expectHistoryRequests(alice, "b one", "c two")

	f.ok(f.Store.UpdateHistoryRequest(f.ctx, alice, answer), "update")
	_, err := f.Store.RemoveDevice(f.ctx, alice, "old")
	f.ok(err, "remove the responder")
	f.expectHistoryRequests(alice, "b one")
	_, err = f.Store.RemoveDevice(f.ctx, alice, "one")
	f.ok(err, "remove the requester")
	f.expectHistoryRequests(alice)
}

func historyRequestsExpire(_ *testing.T, f *fixture) {
	alice := f.accountWithDevices("alice", "one", "two")
	f.deleteExpired(noRetention, 100)
	f.requestHistory(alice, "one", "a", time.Hour)
	f.requestHistory(alice, "two", "b", -time.Hour)
	f.expectHistoryRequests(alice, "a one")
	equal(f, f.deleteExpired(noRetention, 1).More, true, "a full batch")
	equal(f, f.deleteExpired(noRetention, 1).More, false, "a second full batch")
	f.expectHistoryRequests(alice, "a one")
}
