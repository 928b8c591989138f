package storetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var updateTests = []test{
	{name: "UpdatesAgreeWithTheOtherQueries", run: updatesAgreeWithTheOtherQueries},
	{name: "UpdatesHaveOnlyReadableEntries", run: updatesHaveOnlyReadableEntries},
	{name: "UpdatesComeInPages", run: updatesComeInPages},
	{name: "LargeEntriesDoNotFillAPageOfUpdates", run: largeEntriesDoNotFillAPageOfUpdates},
}

// updates reads a page with the same position in each of convos.
func (f *fixture) updates(q persistence.UpdatesQuery, seq int64, convos ...string) persistence.UpdatesPage {
	f.t.Helper()
	for _, convo := range slices.Sorted(slices.Values(convos)) {
		q.Positions = append(q.Positions, persistence.LogPosition{Convo: convo, Seq: seq})
	}
	page, err := f.Store.ReadUpdates(f.ctx, q)
	f.ok(err, "read updates")
	return page
}

func updatesAgreeWithTheOtherQueries(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.accountWithDevices("bob", "phone", "tablet")
	convo := f.mustInvite(alice, bob)
	f.ok(f.Store.Accept(f.ctx, convo, bob), "accept")
	for _, text := range []string{"first", "second", "third", "fourth"} {
		f.executeDirect(convo, alice, send(0, text))
	}
	f.deleteMessages(convo, alice, 3)
	f.ok(f.Store.Mute(f.ctx, convo, bob, persistence.Muted), "mute")
	q := persistence.UpdatesQuery{Caller: bob, Limit: 10, Device: new("phone")}
	page := f.updates(q, 2, convo)
	same := func(got, want any, what string) {
		f.t.Helper()
		equal(f, fmt.Sprintf("%+v", got), fmt.Sprintf("%+v", want), what)
	}

	view := f.viewOf(convo, bob)
	chosen, err := f.Store.Convos(f.ctx, persistence.ConvosQuery{Caller: bob, IDs: []string{newConvoID(), convo, f.convo(alice)}})
	f.ok(err, "read conversations by id")
	same(chosen.Convos, []persistence.ConvoView{view}, "the conversations by id")
	device, err := persistence.ReadDeviceRecords(f.ctx, f.Store, bob, "phone")
	f.ok(err, "read the device")
	same(page.Device, device, "the device")
	if view.RosterState == "" { // the legacy server uses the database
		equal(f, page.Convos[0].RosterState, "", "the state of the members")
		return
	}
	view.Members = nil
	same(page.Convos, []persistence.ConvoView{view}, "the conversations")
	log := f.messages(persistence.MessagesQuery{Convo: convo, Caller: bob, Limit: conversation.MaxPage, SinceSeq: new(int64(1)), Tombstones: true})
	log.Unread = false
	same(page.Logs[convo], log, "the log")
	equal(f, len(f.updates(q, 4, convo).Logs), 0, "logs without news")
}

func updatesHaveOnlyReadableEntries(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	foreign, invited, left, late := f.convo(alice), f.mustInvite(alice, bob), f.mustInvite(alice, bob), f.convo(alice)
	f.executeDirect(late, alice, send(0, "before"))
	f.executeDirect(late, alice, send(0, "bob has joined"))
	f.executeDirect(late, alice, add(bob))
	f.ok(f.Store.Accept(f.ctx, left, bob), "accept")
	f.ok(f.Store.Accept(f.ctx, late, bob), "accept")
	f.executeDirect(left, bob, conversation.Leave{})
	all := []string{foreign, invited, left, late}
	for _, convo := range slices.Repeat(all, 2) {
		f.executeDirect(convo, alice, send(f.viewOf(convo, alice).Epoch, "news"))
	}
	page := f.updates(persistence.UpdatesQuery{Caller: bob, Limit: 10}, 1, all...)
	equal(f, len(page.Logs), 0, "logs")
	equal(f, len(page.Convos), 2, "conversations")
}

func updatesComeInPages(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	largest := strings.Repeat("x", persistence.MaxUpdatedCiphertext)
	convos := []string{f.convo(alice), f.convo(alice), f.convo(alice)}
	slices.Sort(convos)
	ids := func(page persistence.UpdatesPage) string {
		var out []int
		for i := range page.Convos {
			out = append(out, slices.Index(convos, page.Convos[i].ID))
		}
		return fmt.Sprint(out, " until ", slices.Index(convos, page.Cursor))
	}
	q := persistence.UpdatesQuery{Caller: alice, Limit: 2}
	equal(f, ids(f.updates(q, 0)), "[0 1] until 1", "the first page")
	equal(f, ids(f.updates(persistence.UpdatesQuery{Caller: alice, Limit: 2, After: convos[0]}, 0)), "[1 2] until -1", "the last page")
	equal(f, ids(f.updates(persistence.UpdatesQuery{Caller: alice, Limit: 2, After: convos[0], Until: convos[1]}, 0)), "[1] until -1", "a range")
	if f.viewOf(convos[0], alice).RosterState == "" { // a page has no entries while the legacy server uses the database
		return
	}

	for _, text := range []string{"first", "second", largest + "x", "last"} {
		f.executeDirect(convos[0], alice, send(0, text))
	}
	fitting := persistence.MaxUpdatedBytes / persistence.MaxUpdatedCiphertext
	h := f.claim(f.session().ID, convos[1])
	var requests []*conversation.Request
	for range fitting + 2 {
		requests = append(requests, f.request(convos[1], alice, send(0, largest)))
	}
	h.append(requests...)
	q.Limit = 10
	page := f.updates(q, 1, convos...)
	equal(f, ids(page), "[0 1] until 1", "a full page")
	cut, full := page.Logs[convos[0]], page.Logs[convos[1]]
	equal(f, fmt.Sprint(seqs(cut.Messages), cut.More, cut.LastSeq), "[1 2] true 4", "the entries before a large one")
	equal(f, full.More && len(full.Messages) <= fitting && len(full.Messages) >= fitting-3, true, "the page ends at its size")
	equal(f, fmt.Sprint(seqs(full.Messages)), fmt.Sprint(seqRange(1, int64(len(full.Messages)))), "its entries")
}

func largeEntriesDoNotFillAPageOfUpdates(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convos := []string{f.convo(alice), f.convo(alice), f.convo(alice)}
	for _, convo := range convos {
		f.executeDirect(convo, alice, send(0, "known"))
		f.executeDirect(convo, alice, send(0, strings.Repeat("x", persistence.MaxUpdatedBytes)))
	}
	page := f.updates(persistence.UpdatesQuery{Caller: alice, Limit: 10}, 1, convos...)
	equal(f, len(page.Convos), len(convos), "the conversations")
	equal(f, page.Cursor, "", "the cursor")
}
