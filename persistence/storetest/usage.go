package storetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var usageTests = []test{
	{name: "CountConvos", run: countConvos},
	{name: "CountUsage", run: countUsage},
	{name: "EstimatesAreReplacedByCounts", run: estimatesAreReplacedByCounts},
}

func countConvos(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	expect := func(want int64, what string) {
		f.t.Helper()
		got, err := f.Store.CountConvos(f.ctx, alice)
		f.ok(err, "count conversations")
		equal(f, got, want, "conversations "+what)
	}
	invitation := f.convo(bob, alice)
	f.convo(alice + "x")
	expect(0, "with an invitation")
	f.ok(f.Store.Accept(f.ctx, invitation, alice), "accept")
	expect(1, "after accepting")
	old, successor := f.convo(alice, alice+"#phone"), f.convo(alice)
	f.ok(f.Store.Accept(f.ctx, old, alice+"#phone"), "accept")
	f.convo(alice + "#laptop")
	expect(4, "with fragments")
	f.executeDirect(old, alice, conversation.Replace{NewConvo: successor})
	expect(3, "after a replacement")
	f.executeDirect(invitation, alice, conversation.Leave{})
	expect(2, "after leaving")
}

func (f *fixture) countUsage(account string) int64 {
	f.t.Helper()
	n, err := f.Store.CountUsage(f.ctx, account)
	f.ok(err, "count usage")
	return n
}

func countUsage(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	equal(f, f.countUsage(alice), 0, "usage of an unknown account")
	convo := f.convo(bob, alice, alice+"#phone")
	f.executeDirectAt(expiredEnv(), convo, alice, send(0, "expired"))
	deleted := f.executeDirect(convo, alice, send(0, "deleted"))
	f.deleteMessages(convo, alice, deleted.Seq)
	f.executeDirect(convo, bob, send(0, "of another account"))
	f.executeDirect(convo, alice, send(0, "1"))
	f.executeDirect(convo, alice+"#phone", send(0, "22"))
	f.executeDirect(convo, alice, conversation.Leave{Commit: []byte("4444")})
	equal(f, f.countUsage(alice), 7+3*persistence.EntryOverhead, "usage")
}

// usage returns those of this test's accounts whose estimate is at least bytes.
func (f *fixture) usage(bytes int64) []persistence.AccountUsage {
	f.t.Helper()
	all, err := f.Store.ListUsage(f.ctx, bytes, 100)
	f.ok(err, "list usage")
	return slices.DeleteFunc(all, func(u persistence.AccountUsage) bool { return !strings.HasPrefix(u.Account, f.did("")) })
}

func estimatesAreReplacedByCounts(_ *testing.T, f *fixture) {
	alice, bob, erased := f.did("alice"), f.did("bob"), f.did("erased")
	f.executeDirect(f.convo(alice, bob+"#phone"), alice, send(0, "1"))
	const counted = 1 + persistence.EntryOverhead
	expect := func(bytes int64, want ...string) {
		f.t.Helper()
		equal(f, joinNames(f.usage(bytes), func(u persistence.AccountUsage) string { return u.Account }),
			joinNames(want, func(s string) string { return s }), fmt.Sprint("accounts with an estimate of ", bytes))
	}
	f.ok(f.Store.AddUsage(f.ctx, []string{alice, bob, erased}, []int64{600, 1000, 5000}), "add usage")
	expect(1000, bob)
	f.ok(f.Store.AddUsage(f.ctx, []string{alice}, []int64{600}), "add usage")
	expect(1200, alice)
	expect(1201)
	equal(f, f.usage(1200)[0], persistence.AccountUsage{Account: alice, CountedAt: time.Unix(0, 0).UTC()}, "usage before a count")

	equal(f, f.countUsage(alice), counted, "count")
	expect(counted+1, bob)
	expect(counted, bob, alice) // the oldest count comes first
	equal(f, f.usage(counted)[1].Counted, counted, "stored count")
	f.recent(f.usage(counted)[1].CountedAt, "time of the count")
	one, err := f.Store.ListUsage(f.ctx, counted, 1)
	f.ok(err, "list usage")
	equal(f, len(one), 1, "accounts with a limit of 1")
}
