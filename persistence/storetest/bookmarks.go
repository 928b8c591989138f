package storetest

import (
	"strings"
	"sync"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

var bookmarkTests = []test{
	{name: "BookmarksNeedConsent", run: bookmarksNeedConsent},
	{name: "BookmarksShareRosters", run: bookmarksShareRosters},
	{name: "BookmarksNameRostersByHash", run: bookmarksNameRostersByHash},
	{name: "BookmarksEndWithTheMembership", run: bookmarksEndWithTheMembership},
	{name: "BookmarksCountTowardUsage", run: bookmarksCountTowardUsage},
}

func (f *fixture) tryPutBookmark(convo, did, data, roster string) error {
	return f.Store.PutBookmark(f.ctx, convo, did, persistence.Bookmark{Data: []byte(data), Roster: []byte(roster)})
}

func (f *fixture) putBookmark(convo, did, data, roster string) {
	f.t.Helper()
	f.ok(f.Store.Accept(f.ctx, convo, did), "accept")
	f.ok(f.tryPutBookmark(convo, did, data, roster), "store a bookmark")
}

// expectBookmark compares the bookmark and the roster, or the error's code.
func (f *fixture) expectBookmark(convo, did, want string) {
	f.t.Helper()
	b, err := f.Store.Bookmark(f.ctx, convo, did)
	got := string(b.Data) + " " + string(b.Roster)
	if err != nil {
		got = string(conversation.CodeOf(err))
	}
	equal(f, got, want, "bookmark of "+did)
}

func bookmarksNeedConsent(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob)
	f.ok(f.tryPutBookmark(convo, alice, "a", "r"), "bookmark of the creator")
	f.failsWith(f.tryPutBookmark(convo, bob, "b", "r"), conversation.NotAccepted, "bookmark of an invitee")
	f.failsWith(f.tryPutBookmark(convo, carol, "c", "r"), conversation.NotMember, "bookmark of an outsider")
	f.failsWith(f.tryPutBookmark(newConvoID(), alice, "a", "r"), conversation.ConvoNotFound, "bookmark without a conversation")
	f.failsWith(f.tryPutBookmark(convo, alice+"#x", "x", "r"), conversation.NotMember, "bookmark of another DID of the account")
	f.expectBookmark(convo, alice, "a r")
	f.expectBookmark(convo, bob, "BookmarkNotFound")
	f.expectBookmark(convo, carol, "BookmarkNotFound")
	f.expectBookmark(f.convo(alice), alice, "BookmarkNotFound")
}

func bookmarksNameRostersByHash(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo, other := f.convo(alice, bob), f.convo(bob)
	put := func(convo, did, data, roster string) error {
		return f.Store.PutBookmark(f.ctx, convo, did, persistence.Bookmark{Data: []byte(data), RosterHash: persistence.Bookmark{Roster: []byte(roster)}.Hash()})
	}
	f.putBookmark(convo, alice, "a1", "first")
	f.failsWith(put(convo, bob, "b1", "first"), conversation.NotAccepted, "bookmark of an invitee")
	f.failsWith(put(convo, f.did("carol"), "c", "unknown"), conversation.NotMember, "bookmark of an outsider")
	f.failsWith(put(other, bob, "b1", "first"), conversation.BookmarkNotFound, "roster of another conversation")
	f.failsWith(put(convo, alice, "a2", "first"), conversation.BookmarkNotFound, "roster that only the account has")
	f.failsWith(put(convo, alice, "a2", "unknown"), conversation.BookmarkNotFound, "unknown roster")
	f.expectBookmark(convo, alice, "a1 first")

	f.putBookmark(convo, bob, "b0", "old")
	f.ok(put(convo, bob, "b1", "first"), "bookmark by hash")
	f.putBookmark(convo, alice, "a2", "second")
	f.expectBookmark(convo, bob, "b1 first")
}

func bookmarksShareRosters(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	f.putBookmark(convo, alice, "a1", "first")
	f.putBookmark(convo, bob, "b1", "first")
	f.putBookmark(convo, alice, "a2", "second")
	f.expectBookmark(convo, alice, "a2 second")
	f.expectBookmark(convo, bob, "b1 first")

	for range 10 { // one member releases the roster that the other takes
		for _, rosters := range [][2]string{{"first", "second"}, {"second", "first"}} {
			var wg sync.WaitGroup
			var err error
			wg.Go(func() { err = f.tryPutBookmark(convo, alice, "a", rosters[0]) })
			f.ok(f.tryPutBookmark(convo, bob, "b", rosters[1]), "bob's bookmark")
			wg.Wait()
			f.ok(err, "alice's bookmark")
			f.expectBookmark(convo, alice, "a "+rosters[0])
			f.expectBookmark(convo, bob, "b "+rosters[1])
		}
	}
}

func bookmarksEndWithTheMembership(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob, carol)
	for _, did := range []string{alice, bob, carol} {
		f.putBookmark(convo, did, "b", "r")
	}
	f.executeDirect(convo, bob, conversation.Leave{Target: bob})
	f.expectBookmark(convo, bob, "BookmarkNotFound")
	f.failsWith(f.tryPutBookmark(convo, bob, "b", "r"), conversation.NotMember, "bookmark of a former member")
	f.expectBookmark(convo, carol, "b r")

	f.claim(f.session().ID, convo).append(
		f.request(convo, alice, conversation.Leave{Target: carol}),
		f.request(convo, alice, conversation.AddMembers{DIDs: []string{carol}}),
	)
	f.expectBookmark(convo, carol, "BookmarkNotFound")
	f.expectBookmark(convo, alice, "b r")
}

func bookmarksCountTowardUsage(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	f.putBookmark(convo, alice, "replaced", "replaced")
	f.putBookmark(convo, alice, "b", strings.Repeat("r", 100))
	counted, err := f.Store.CountUsage(f.ctx, alice)
	f.ok(err, "count usage")
	equal(f, counted, 101+persistence.EntryOverhead, "stored bytes")
}
