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

var invitationTests = []test{
	{name: "InvitationsOfOneInviterAreLimited", run: invitationsOfOneInviterAreLimited},
	{name: "InvitationsOfOneInviteeAreLimited", run: invitationsOfOneInviteeAreLimited},
	{name: "ReplacementExceedsInvitationLimits", run: replacementExceedsInvitationLimits},
	{name: "RefusalLeavesOtherBatchesAlone", run: refusalLeavesOtherBatchesAlone},
	{name: "RecordsOfInvitationsExpire", ownStore: true, run: recordsOfInvitationsExpire},
}

func limitedEnv(at time.Time) conversation.Env {
	e := envAt(at)
	e.Policy.Invitations = &conversation.InvitationLimits{Inviter: 6, Pair: 3, Ended: 2, Crowded: 4, Invitee: 5}
	return e
}

// tryInvite creates a conversation under the limits of limitedEnv.
func (f *fixture) tryInvite(at time.Time, inviter string, invitees ...string) (string, error) {
	convo := newConvoID()
	_, _, err := f.Store.Create(f.ctx, f.createRequest(convo, conversation.CreateConvo{Creator: inviter, InitialMembers: invitees}, limitedEnv(at)))
	return convo, err
}

func (f *fixture) mustInvite(inviter string, invitees ...string) string {
	f.t.Helper()
	convo, err := f.tryInvite(now(), inviter, invitees...)
	f.ok(err, "invite")
	return convo
}

// expectLimit checks that an invitation exceeds a limit. about is the account that the error names.
func (f *fixture) expectLimit(about, inviter string, invitees ...string) {
	f.t.Helper()
	_, err := f.tryInvite(now(), inviter, invitees...)
	equal(f, fmt.Sprint(err), conversation.NewInvitationLimitError(about).Error(), "refusal")
}

func invitationsOfOneInviterAreLimited(_ *testing.T, f *fixture) {
	bob, carol, dave, eve := f.did("bob"), f.did("carol"), f.did("dave"), f.did("eve")
	var wg sync.WaitGroup
	var stored atomic.Int64
	for i := range 6 {
		wg.Go(func() {
			if _, err := f.tryInvite(now(), fmt.Sprint(eve, "#", i), fmt.Sprint(bob, "#", i)); err == nil {
				stored.Add(1)
			}
		})
	}
	wg.Wait()
	equal(f, stored.Load(), 3, "concurrent invitations of one pair")
	f.expectLimit(bob, eve, carol, bob)

	f.executeDirect(f.mustInvite(eve, carol), carol, conversation.Leave{})
	f.executeDirect(f.mustInvite(eve, carol), eve, conversation.Leave{Target: carol})
	f.expectLimit(carol, eve, carol)

	convo := f.mustInvite(eve, dave)
	f.expectLimit("", eve, dave)
	f.ok(f.Store.Accept(f.ctx, convo, dave), "accept")
	f.executeDirect(f.mustInvite(eve, dave), dave, send(0, "counts as consent"))
	f.mustInvite(eve, dave)
	_, err := f.tryInvite(now().Add(conversation.InvitationWindow), eve, bob, carol, dave)
	f.ok(err, "invite after the window")
}

func invitationsOfOneInviteeAreLimited(_ *testing.T, f *fixture) {
	bob, eve, a, b, c, d := f.did("bob"), f.did("eve"), f.did("a"), f.did("b"), f.did("c"), f.did("d")
	f.block(bob, eve)
	for _, inviter := range []string{eve, eve, a, a, b, b} {
		f.mustInvite(inviter, bob)
	}
	f.expectLimit(bob, a, bob)
	f.expectLimit(bob, eve, bob)
	convo := f.mustInvite(c, bob)
	f.expectLimit(bob, d, bob)
	f.executeDirect(convo, bob, conversation.Leave{})
	f.mustInvite(d, bob)
}

func replacementExceedsInvitationLimits(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.mustInvite(alice, bob, carol, f.did("a"), f.did("b"), f.did("c"), f.did("d"))
	f.ok(f.Store.Accept(f.ctx, convo, bob), "accept")
	f.mustInvite(alice, f.did("e"))
	tryAdd := func(did string) error {
		_, err := f.Store.ExecuteDirect(f.ctx, f.request(convo, alice, add(did)), limitedEnv(now()))
		return err
	}
	for i := range 4 {
		successor := f.mustInvite(alice)
		f.executeDirect(convo, alice, conversation.Replace{NewConvo: successor})
		convo = successor
		f.ok(tryAdd(bob), "add a member who has accepted")
		f.failsWith(tryAdd(f.did("stranger")), conversation.InvitationLimit, "add somebody else")
		equal(f, tryAdd(carol) == nil, i < 2, "a member who has not accepted is within the limit of the pair")
	}
}

func refusalLeavesOtherBatchesAlone(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	for range 3 {
		f.mustInvite(alice, bob)
	}
	var convos []*claimedConvo
	for range 6 {
		convos = append(convos, f.newClaimed(alice))
	}
	var batches []*conversation.WriteBatch
	for i, c := range []conversation.Command{
		conversation.Replace{NewConvo: convos[1].convo},
		conversation.Replace{NewConvo: convos[0].convo},
		conversation.Replace{NewConvo: convos[1].convo},
		add(bob), add(f.did("carol")), send(0, "hello"),
	} {
		wb, _ := convos[i].batch(limitedEnv(now()), f.request(convos[i].convo, alice, c))
		batches = append(batches, wb)
	}
	got, err := f.Store.Append(f.ctx, batches)
	f.ok(err, "append")
	const ok, refused = persistence.Appended, persistence.Refused
	equal(f, [6]persistence.AppendOutcome(got), [6]persistence.AppendOutcome{ok, refused, refused, refused, ok, ok}, "outcomes")
	equal(f, batches[1].Refusal, conversation.ErrSuccessorTaken, "refusal of a cycle")
	equal(f, batches[2].Refusal, conversation.ErrSuccessorTaken, "refusal of a shared successor")
	equal(f, batches[3].Refusal.Code, conversation.InvitationLimit, "refusal of an invitation")
	for _, h := range convos[1:4] {
		h.execute(alice, send(0, "nothing has changed"))
	}
}

// A block hides an invitation that has ended for as long as the store has its record.
func recordsOfInvitationsExpire(_ *testing.T, f *fixture) {
	bob, eve := f.did("bob"), f.did("eve")
	old, recent := f.convoAt(now().Add(-conversation.InvitationRecordLife-time.Hour), eve, bob), f.convo(eve, bob)
	f.executeDirect(old, bob, conversation.Leave{})
	f.executeDirect(recent, bob, conversation.Leave{})
	f.block(bob, eve)
	_, err := f.Store.DeleteExpired(f.ctx, persistence.Retention{}, 100)
	f.ok(err, "delete expired rows")
	found, err := f.Store.Memberships(f.ctx, []string{bob}, []string{old, recent})
	f.ok(err, "read memberships")
	equal(f, len(found) == 1 && found[0].Convo == old, true, "only the old record is gone")
}
