package storetest

import (
	"fmt"
	"testing"
	"time"

	"catbird/persistence"
)

var banTests = []test{{name: "BansAreListedAndVersioned", ownStore: true, run: bansAreListedAndVersioned}}

func (f *fixture) listBans(after string, limit int) []persistence.Ban {
	f.t.Helper()
	bans, err := f.Store.ListBans(f.ctx, after, limit)
	f.ok(err, "list bans")
	return bans
}

func bansAreListedAndVersioned(_ *testing.T, f *fixture) {
	upper, lower, last := f.did("Z"), f.did("a"), f.did("b")
	var version persistence.BansVersion
	expect := func(changed bool, want, what string) {
		f.t.Helper()
		equal(f, joinNames(f.listBans("", 10), func(b persistence.Ban) string { return b.Account[len(f.did("")):] + ":" + b.Reason }), want, what)
		next, err := f.Store.Versions(f.ctx)
		f.ok(err, "read the version")
		equal(f, next.Bans != version, changed, what+": the version has changed")
		version = next.Bans
	}
	expect(false, "", "at first")
	f.ok(f.Store.Ban(f.ctx, lower, "spam"), "ban")
	expect(true, "a:spam", "after a ban")
	at := f.listBans("", 1)[0].CreatedAt
	f.recent(at, "time of the ban")

	f.ok(f.Store.Ban(f.ctx, lower, ""), "ban again")
	expect(false, "a:spam", "after a ban without a reason")
	f.ok(f.Store.Ban(f.ctx, lower, "fraud"), "ban again")
	expect(false, "a:fraud", "after another reason")
	f.sameTime(f.listBans("", 1)[0].CreatedAt, at, "time after another reason")

	f.ok(f.Store.Unban(f.ctx, lower), "unban")
	f.ok(f.Store.Ban(f.ctx, last, ""), "ban another")
	expect(true, "b:", "with as many bans as before")
	f.ok(f.Store.Unban(f.ctx, lower), "unban again")
	expect(false, "b:", "after a repeated unban")

	f.ok(f.Store.Ban(f.ctx, lower, ""), "ban")
	f.ok(f.Store.Ban(f.ctx, upper, ""), "ban")
	all := f.listBans("", 10) // in the order of the database's collation
	equal(f, len(all), 3, "bans")
	equal(f, fmt.Sprint(f.listBans("", 2)), fmt.Sprint(all[:2]), "first page")
	equal(f, fmt.Sprint(f.listBans(all[1].Account, 2)), fmt.Sprint(all[2:]), "second page")
}

// recent checks a time that the database has just set.
func (f *fixture) recent(at time.Time, what string) {
	f.t.Helper()
	if time.Since(at).Abs() > 10*time.Minute || at.Location() != time.UTC {
		f.t.Fatalf("%s: got %s, want the present in UTC", what, at)
	}
}
