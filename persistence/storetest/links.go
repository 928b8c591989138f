package storetest

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var linkTests = []test{
	{name: "LinksAreStoredOnce", run: linksAreStoredOnce},
	{name: "LinksEndForGood", run: linksEndForGood},
	{name: "LinksExpire", ownStore: true, run: linksExpire},
	{name: "LinkRequestsEndForGood", run: linkRequestsEndForGood},
	{name: "LinkRequestsThatOnlySeemToWait", ownStore: true, run: linkRequestsThatOnlySeemToWait},
	{name: "LinksAreSharedAmongAdmins", run: linksAreSharedAmongAdmins},
	{name: "LinkStopsAtItsLimit", run: linkStopsAtItsLimit},
}

func newLink(creator, convo, key string) persistence.Link {
	return persistence.Link{Creator: creator, Key: []byte(key), Convo: convo, Record: []byte("record"), ExpiresAt: now().Add(time.Hour)}
}

func (f *fixture) putLink(creator, convo, key string) persistence.Link {
	f.t.Helper()
	l := newLink(creator, convo, key)
	f.ok(f.Store.PutLink(f.ctx, l), "store a link")
	return l
}

func (f *fixture) tryAsk(l persistence.Link, account string, at time.Time) (persistence.JoinState, error) {
	return f.Store.RequestToJoin(f.ctx, persistence.JoinRequest{Creator: l.Creator, Key: l.Key, Account: account, Signature: []byte("signature"), CreatedAt: at})
}

func (f *fixture) ask(l persistence.Link, account string) persistence.JoinState {
	f.t.Helper()
	state, err := f.tryAsk(l, account, now())
	f.ok(err, "ask to join")
	return state
}

func (f *fixture) askFails(l persistence.Link, account string, code conversation.Code) {
	f.t.Helper()
	_, err := f.tryAsk(l, account, now())
	f.failsWith(err, code, "request of "+account)
}

// letIn adds an account with a commit, as every addition to a protected conversation does.
func (f *fixture) letIn(convo, caller, account string) {
	f.t.Helper()
	f.executeDirect(convo, caller, conversation.AddMembers{DIDs: []string{account}, Commit: []byte(newID())})
}

func (f *fixture) expectLinks(creator, keys string) {
	f.t.Helper()
	links, err := f.Store.ListLinks(f.ctx, creator)
	f.ok(err, "list links")
	equal(f, joinNames(links, func(l persistence.Link) string { return string(l.Key) }), keys, "links")
}

func (f *fixture) expectWaiting(creator, accounts string) {
	f.t.Helper()
	requests, err := f.Store.WaitingRequests(f.ctx, creator)
	f.ok(err, "list waiting requests")
	equal(f, joinNames(requests, func(r persistence.JoinRequest) string {
		if r.WasRemoved {
			return r.Account + " removed"
		}
		if r.WasMember {
			return r.Account + " again"
		}
		return r.Account
	}), accounts, "waiting accounts")
}

func (f *fixture) expectAsked(account, keys string) {
	f.t.Helper()
	requests, err := f.Store.OwnRequests(f.ctx, account)
	f.ok(err, "list own requests")
	equal(f, joinNames(requests, func(r persistence.JoinRequest) string { return string(r.Key) }), keys, "links that "+account+" has used")
}

func linksAreStoredOnce(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	l := f.putLink(alice, convo, "a")
	f.ask(l, bob)
	f.ok(f.Store.PutLink(f.ctx, l), "store it again")
	f.expectWaiting(alice, bob)
	f.failsWith(f.Store.PutLink(f.ctx, newLink(alice, f.convo(alice), "a")), conversation.IdempotencyConflict, "its key for another conversation")
	f.failsWith(f.Store.PutLink(f.ctx, newLink(bob, convo, "b")), conversation.NotMember, "link of an outsider")
	f.ok(f.Store.DeleteLink(f.ctx, bob, l.Key), "delete it as another account")
	f.expectLinks(alice, "a")

	for i := range conversation.MaxLinks - 1 {
		f.putLink(alice, convo, fmt.Sprint(i))
	}
	f.failsWith(f.Store.PutLink(f.ctx, newLink(alice, convo, "b")), conversation.QuotaExceeded, "one link too many")
	f.ok(f.Store.PutLink(f.ctx, l), "store one again at the limit")
	f.ok(f.Store.DeleteLink(f.ctx, alice, l.Key), "delete it")
	f.askFails(l, bob, conversation.LinkNotFound)
	f.putLink(alice, convo, "a")
	f.expectWaiting(alice, "")

	f.executeDirect(convo, alice, conversation.Leave{})
	f.putLink(alice, f.convo(alice), "b")
	f.expectLinks(alice, "b")
}

func linksEndForGood(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob)
	ofAlice, ofBob := f.putLink(alice, convo, "a"), f.putLink(bob, convo, "b")
	f.ask(ofAlice, carol)
	f.ask(ofBob, carol)
	f.expectAsked(carol, "b a")
	expectEnded := func(l persistence.Link, stillAsked string) {
		f.t.Helper()
		f.expectLinks(l.Creator, "")
		f.expectWaiting(l.Creator, "")
		f.expectAsked(carol, stillAsked)
		f.askFails(l, carol, conversation.LinkNotFound)
		_, err := f.Store.FindLink(f.ctx, l.Creator, l.Key)
		f.failsWith(err, conversation.LinkNotFound, "find the link")
	}
	f.executeDirect(convo, bob, conversation.Leave{})
	expectEnded(ofBob, "a")
	f.letIn(convo, alice, bob)
	expectEnded(ofBob, "a")

	f.executeDirect(convo, alice, conversation.Replace{NewConvo: f.convo(alice)})
	expectEnded(ofAlice, "")
	f.failsWith(f.Store.PutLink(f.ctx, ofAlice), conversation.ConvoReplaced, "link to a replaced conversation")
}

func linksExpire(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	f.ask(f.putLink(alice, convo, "a"), bob)
	expired := newLink(alice, convo, "b")
	expired.ExpiresAt = now().Add(-time.Minute)
	f.ok(f.Store.PutLink(f.ctx, expired), "store an expired link")
	f.expectLinks(alice, "a")
	f.askFails(expired, bob, conversation.LinkNotFound)
	equal(f, len(f.records(alice, persistence.RecordLink, "", 9)), 2, "stored links")
	f.cleanUpAll()
	equal(f, len(f.records(alice, persistence.RecordLink, "", 9)), 1, "stored links after the cleanup")
	f.expectWaiting(alice, bob)
}

func linkRequestsEndForGood(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	l := f.putLink(alice, convo, "a")
	equal(f, f.ask(l, bob).Member, false, "a visitor is a member")
	equal(f, f.ask(l, bob).Open, true, "the repeated request was open")
	f.expectWaiting(alice, bob)

	f.letIn(convo, alice, bob)
	f.expectWaiting(alice, "")
	state := f.ask(l, bob)
	equal(f, state.Member && state.Convo == convo, true, "an invitee is a member")
	f.executeDirect(convo, bob, conversation.Leave{})
	f.expectWaiting(alice, "")
	f.expectAsked(bob, "")

	f.ask(l, bob)
	f.expectWaiting(alice, bob+" again")
	f.expectAsked(bob, "a")

	former := func(convo string) string {
		found, err := f.Store.FormerMembers(f.ctx, convo, []string{alice, bob, f.did("carol")})
		f.ok(err, "find former members")
		return joinNames(found, func(did string) string { return did })
	}
	equal(f, former(convo), bob, "former members")
	equal(f, former(f.convo(alice)), "", "former members of another conversation")
	f.letIn(convo, alice, bob)
	equal(f, former(convo), "", "former members after a return")

	f.executeDirect(convo, alice, conversation.Leave{Target: bob})
	f.ask(l, bob)
	f.expectWaiting(alice, bob+" removed")
	f.letIn(convo, alice, bob)
	f.executeDirect(convo, bob, conversation.Leave{})
	f.ask(l, bob)
	f.expectWaiting(alice, bob+" again")
}

func linkRequestsThatOnlySeemToWait(_ *testing.T, f *fixture) {
	alice, refused, blocked, banned, blocks := f.did("alice"), f.did("refused"), f.did("blocked"), f.did("banned"), f.did("blocks")
	l := f.putLink(alice, f.convo(alice), "a")
	f.ask(l, refused)
	f.ok(f.Store.RefuseJoinRequest(f.ctx, alice, l.Key, refused), "refuse")
	f.block(alice, blocked)
	f.ok(f.Store.Ban(f.ctx, banned, ""), "ban")
	for _, account := range []string{refused, blocked, banned} {
		f.ask(l, account)
		f.expectAsked(account, "a")
	}
	f.block(blocks, alice)
	f.askFails(l, blocks, conversation.CreatorBlocked)
	f.expectWaiting(alice, "")

	undecided := f.did("undecided")
	for _, account := range []string{refused, undecided} {
		f.ask(l, account)
		f.ok(f.Store.WithdrawJoinRequest(f.ctx, alice, l.Key, account), "withdraw")
		f.expectAsked(account, "")
		f.expectWaiting(alice, "")
		f.ask(l, account)
		f.expectAsked(account, "a")
	}
	f.expectWaiting(alice, undecided)
}

func linksAreSharedAmongAdmins(_ *testing.T, f *fixture) {
	alice, bob, carol, dave := f.did("alice"), f.did("bob"), f.did("carol"), f.did("dave")
	h := f.newClaimed(alice, bob, carol)
	for _, did := range []string{bob, carol} {
		f.ok(f.Store.Accept(f.ctx, h.convo, did), "accept")
	}
	l, since := newLink(alice, h.convo, "a"), now()
	f.ok(f.Store.PutLink(f.ctx, l), "store a link")
	f.ask(l, dave)
	f.expectWaiting(bob, "")
	setAdmins := func(admins ...string) {
		wb, next := h.batch(env(), f.request(h.convo, alice, conversation.Commit{Commit: []byte("c")}))
		wb.Group = &conversation.StoredGroup{Epoch: wb.Epoch, Seq: wb.Seq, Info: []byte("info"), Admins: admins}
		equal(f, f.appendOne(wb), persistence.Appended, "outcome of the commit")
		h.state = next
	}
	setAdmins(alice, bob)
	admins, err := f.Store.LinkAdmins(f.ctx, alice, l.Key)
	f.ok(err, "list the link's admins")
	equal(f, fmt.Sprint(admins), fmt.Sprint([]string{bob}), "admins")
	shared, err := f.Store.SharedLinks(f.ctx, bob)
	f.ok(err, "list shared links")
	equal(f, len(shared) == 1 && shared[0].Used == 1, true, "one shared link with one request")
	summary, err := f.Store.DeviceSummary(f.ctx, bob, "phone")
	f.ok(err, "read the summary")
	equal(f, summary.Links, true, "the summary has links")
	f.expectWaiting(bob, dave)
	f.expectWaiting(carol, "")
	f.expectInvitees(h.convo, since, now(), alice+" 0 1 requests", bob+" 0 1 requests")

	f.block(bob, dave)
	f.expectWaiting(bob, "")
	f.expectInvitees(h.convo, since, now(), alice+" 0 1 requests")
	setAdmins(bob, carol)
	admins, err = f.Store.LinkAdmins(f.ctx, alice, l.Key)
	f.ok(err, "list the link's admins")
	equal(f, len(admins), 0, "admins who answer a member's link")
	shared, err = f.Store.SharedLinks(f.ctx, bob)
	f.ok(err, "list shared links")
	equal(f, len(shared), 0, "shared links")
	f.expectWaiting(alice, dave)
}

func linkStopsAtItsLimit(_ *testing.T, f *fixture) {
	alice, refused, erased, admitted, late := f.did("alice"), f.did("refused"), f.did("erased"), f.did("admitted"), f.did("late")
	convo := f.convo(alice)
	l := f.putLink(alice, convo, "a")
	for _, account := range []string{refused, erased, admitted} {
		f.ask(l, account)
	}
	f.ok(f.Store.RefuseJoinRequest(f.ctx, alice, l.Key, refused), "refuse")
	_, err := f.Store.EraseAccountRows(f.ctx, erased, 10)
	f.ok(err, "erase")
	f.expectWaiting(alice, admitted)

	var visitors sync.WaitGroup
	var stored atomic.Int64
	for i := range 4 {
		visitors.Go(func() {
			for j := range conversation.MaxJoinRequests / 4 {
				if _, err := f.tryAsk(l, f.did(fmt.Sprint(i, "-", j)), now()); err == nil {
					stored.Add(1)
				}
			}
		})
	}
	visitors.Wait()
	equal(f, stored.Load(), conversation.MaxJoinRequests-3, "concurrent requests that were stored")
	f.askFails(l, late, conversation.LinkFull)
	f.ask(l, refused)
	f.letIn(convo, alice, admitted)
	f.ask(l, late)
}
