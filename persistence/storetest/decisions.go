package storetest

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"catbird/persistence"
)

var decisionTests = []test{
	{name: "DecisionsFollowBansAndErasures", ownStore: true, run: decisionsFollowBansAndErasures},
	{name: "PrivateServiceIsRecorded", ownStore: true, run: privateServiceIsRecorded},
	{name: "AllowListIsMadeOfDecisions", ownStore: true, run: allowListIsMadeOfDecisions},
	{name: "RollbackEndsForOneNodeOrAll", ownStore: true, run: rollbackEndsForOneNodeOrAll},
	{name: "ShareIsSwappedOnce", ownStore: true, run: shareIsSwappedOnce},
	{name: "DuplicateEpochsAreFound", ownStore: true, run: duplicateEpochsAreFound},
	{name: "AllowListAdmitsVisitors", ownStore: true, run: allowListAdmitsVisitors},
	{name: "LiveUploadsAreListed", ownStore: true, run: liveUploadsAreListed},
	{name: "RecordLocation", ownStore: true, run: recordLocation},
}

func recordLocation(_ *testing.T, f *fixture) {
	for _, hash := range []int64{0, -7, 8} {
		if hash != 0 {
			f.ok(f.Store.SaveRecordLocation(f.ctx, hash), "save the location")
		}
		got, err := f.Store.RecordLocation(f.ctx)
		f.ok(err, "read the location")
		equal(f, got, hash, "location")
	}
}

func decisionsFollowBansAndErasures(t *testing.T, f *fixture) {
	const account = "did:plc:a"
	var version persistence.DecisionsVersion
	// expect checks the actions, whether the version has changed, and whether the account is banned and being erased.
	expect := func(what, want string) []persistence.Decision {
		t.Helper()
		all, err := f.Store.ListDecisions(f.ctx, persistence.DecisionKey{}, 10)
		f.ok(err, what)
		var actions []persistence.Action
		for _, d := range all {
			actions = append(actions, d.Action)
		}
		before := version
		version, err = f.Store.DecisionsVersion(f.ctx)
		f.ok(err, what)
		versions, err := f.Store.Versions(f.ctx)
		f.ok(err, what)
		equal(f, versions.Decisions, version, what+": the version among all versions")
		bans, err := f.Store.ListBans(f.ctx, "", 10)
		f.ok(err, what)
		erasure, err := f.Store.FindErasure(f.ctx, account)
		f.ok(err, what)
		erasing, err := f.Store.ErasingAccounts(f.ctx, 10)
		f.ok(err, what)
		equal(f, slices.Equal(erasing, []string{account}), erasure != nil, what+": the account is listed as being erased")
		equal(f, fmt.Sprintf("%v changed=%v bans=%d erasing=%v", actions, version != before, len(bans), erasure != nil), want, what)
		return all
	}
	apply := func(action persistence.Action, at time.Time) {
		t.Helper()
		f.ok(f.Store.ApplyDecision(f.ctx, persistence.Decision{Account: account, Action: action, At: at}), "apply a decision")
	}
	finish := func() {
		t.Helper()
		e, err := f.Store.TakeErasure(f.ctx, "test", time.Minute)
		f.ok(err, "take the erasure")
		f.ok(f.Store.FinishErasure(f.ctx, *e), "finish the erasure")
	}

	f.ok(f.Store.Ban(f.ctx, account, "spam"), "ban")
	banned := expect("a ban", "[ban] changed=true bans=1 erasing=false")[0].At
	f.ok(f.Store.Unban(f.ctx, account), "unban")
	expect("its end", "[unban] changed=true bans=0 erasing=false")
	apply(persistence.ActionBan, banned)
	expect("an earlier ban", "[unban] changed=false bans=0 erasing=false")
	ahead := banned.Add(time.Hour)
	apply(persistence.ActionBan, ahead)
	equal(f, expect("a later ban", "[ban] changed=true bans=1 erasing=false")[0].At.Equal(ahead), true, "it keeps its time")
	f.ok(f.Store.Unban(f.ctx, account), "unban")
	equal(f, expect("an end by a slow clock", "[unban] changed=true bans=0 erasing=false")[0].At.After(ahead), true, "it is later")
	f.ok(f.Store.Ban(f.ctx, account, ""), "ban")
	apply(persistence.ActionUnban, ahead.Add(time.Hour))
	expect("a later end", "[unban] changed=true bans=0 erasing=false")

	f.ok(f.Store.RequestErasure(f.ctx, account), "erase")
	finish()
	all := expect("a finished erasure", "[unban erase] changed=true bans=0 erasing=false")
	apply(persistence.ActionErase, all[1].At)
	expect("the same erasure", "[unban erase] changed=false bans=0 erasing=false")
	apply(persistence.ActionErase, ahead)
	expect("a later erasure", "[unban erase] changed=true bans=0 erasing=true")
	page, err := f.Store.ListDecisions(f.ctx, all[0].Key(), 10)
	f.ok(err, "list the second page")
	equal(f, len(page) == 1 && page[0].At.Equal(ahead), true, "the second page has the erasure")
}

func liveUploadsAreListed(_ *testing.T, f *fixture) {
	const account = "did:plc:a"
	expired := newFile("", account)
	expired.Life = -time.Second
	f.createUpload(expired)
	f.ok(f.Store.DeleteUpload(f.ctx, "", account, f.createUpload(newFile("", account))), "delete an upload")
	ids := []string{f.createUpload(newFile("", account)), f.createUpload(newFile("", account))}
	slices.Sort(ids)
	f.ok(f.Store.ConfirmUploads(f.ctx, account, ids[1:]), "confirm an upload")
	list := func(from string, limit int) (text string) {
		page, err := f.Store.ListUploads(f.ctx, from, limit)
		f.ok(err, "list uploads")
		for _, u := range page {
			text += fmt.Sprintf("%d %d %s %v;", slices.Index(ids, u.ID), u.Size, u.SHA256, u.Confirmed)
		}
		return text
	}
	equal(f, list("", 10), "0 10 hash false;1 10 hash true;", "all")
	equal(f, list("", 1), "0 10 hash false;", "the first page")
	equal(f, list(ids[1], 10), "1 10 hash true;", "from the second")
}
