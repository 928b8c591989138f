package storetest

import (
	"testing"
	"time"

	"catbird/persistence"
)

func allowListIsMadeOfDecisions(t *testing.T, f *fixture) {
	const alice, bob = "did:plc:a", "did:plc:b"
	var version persistence.DecisionsVersion
	expect := func(want, what string) []persistence.Decision {
		t.Helper()
		all, err := f.Store.ListAccess(f.ctx, "", 10)
		f.ok(err, what)
		equal(f, joinNames(all, func(d persistence.Decision) string { return d.Account + "=" + string(d.Action) }), want, what)
		before := version
		version, err = f.Store.DecisionsVersion(f.ctx)
		f.ok(err, what)
		equal(f, version != before, true, what+": the version has changed")
		return all
	}
	f.ok(f.Store.Ban(f.ctx, alice, ""), "ban")
	f.ok(f.Store.SetAccess(f.ctx, alice, persistence.ActionAllow), "allow")
	ahead := expect("did:plc:a=allow", "a banned account")[0].At.Add(time.Hour)
	f.ok(f.Store.ApplyDecision(f.ctx, persistence.Decision{Account: alice, Action: persistence.ActionDisallow, At: ahead}), "apply a decision")
	expect("did:plc:a=disallow", "a repeated decision")
	f.ok(f.Store.SetAccess(f.ctx, alice, persistence.ActionAllow), "allow")
	equal(f, expect("did:plc:a=allow", "a change by a slow clock")[0].At.After(ahead), true, "it is later")
	equal(f, len(f.listBans("", 10)), 1, "bans")

	f.ok(f.Store.SetAccess(f.ctx, bob, persistence.ActionDisallow), "disallow")
	for after, want := range map[string]string{"": alice, alice: bob} {
		page, err := f.Store.ListAccess(f.ctx, after, 1)
		f.ok(err, "list a page")
		equal(f, joinNames(page, func(d persistence.Decision) string { return d.Account }), want, "the page after "+after)
	}
}

func (f *fixture) allowInviter(account string) {
	f.t.Helper()
	f.ok(f.Store.SetAccess(f.ctx, account, persistence.ActionAllow), "allow")
	f.ok(f.Store.AllowInviting(f.ctx, account), "allow inviting")
}

func allowListAdmitsVisitors(_ *testing.T, f *fixture) {
	alice, visitor, disallowed, banned, stranger := f.did("alice"), f.did("visitor"), f.did("disallowed"), f.did("banned"), f.did("stranger")
	expect := func(account string, want persistence.Admission) {
		f.t.Helper()
		found, err := f.Store.Admissions(f.ctx, []string{stranger, account})
		f.ok(err, "read admissions")
		equal(f, [2]persistence.Admission(found), [2]persistence.Admission{{}, want}, "admissions of a stranger and of "+account)
	}
	admit := func(account, inviter string) { f.ok(f.Store.AdmitVisitor(f.ctx, account, inviter), "admit a visitor") }
	f.allowInviter(alice)
	f.ok(f.Store.SetAccess(f.ctx, disallowed, persistence.ActionDisallow), "disallow")
	f.ok(f.Store.AllowInviting(f.ctx, disallowed), "let a disallowed account invite")
	f.ok(f.Store.Ban(f.ctx, banned, ""), "ban")
	for _, account := range []string{visitor, disallowed, banned, alice} {
		admit(account, alice)
	}
	admit(stranger, visitor)
	admit(stranger, disallowed)
	expect(alice, persistence.Admission{Access: persistence.ActionAllow, MayInvite: true})
	expect(visitor, persistence.Admission{Access: persistence.ActionAllow, InvitedBy: alice})
	expect(disallowed, persistence.Admission{Access: persistence.ActionDisallow})
	expect(banned, persistence.Admission{})

	f.ok(f.Store.ApplyDecision(f.ctx, persistence.Decision{Account: alice, Action: persistence.ActionAllow, At: now().Add(time.Hour)}), "repeat a later decision")
	admit(stranger, alice)
	expect(alice, persistence.Admission{Access: persistence.ActionAllow})

	_, err := f.Store.EraseAccountRows(f.ctx, alice, 10)
	f.ok(err, "erase the inviter")
	expect(visitor, persistence.Admission{Access: persistence.ActionAllow})
}

func privateServiceIsRecorded(_ *testing.T, f *fixture) {
	recorded := false
	for _, private := range []bool{false, true, true, false, true} {
		got, err := f.Store.IsPrivate(f.ctx)
		f.ok(err, "read")
		equal(f, got, recorded, "the service is private")
		f.ok(f.Store.SetPrivate(f.ctx, private), "record")
		recorded = private
	}
}
