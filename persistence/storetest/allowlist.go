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
