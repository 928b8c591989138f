package storetest

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var noticeTests = []test{
	{name: "NoticesAreForMembers", run: noticesAreForMembers},
	{name: "LateDeletionsAreAnnounced", run: lateDeletionsAreAnnounced},
	{name: "StoredDeletionBecomesLate", run: storedDeletionBecomesLate},
	{name: "LostDeletionsArePassedOn", run: lostDeletionsArePassedOn},
	{name: "DeletionsReachWhoHasLeftSince", run: deletionsReachWhoHasLeftSince},
	{name: "NoticesComeInPages", run: noticesComeInPages},
	{name: "NoticesOutlastTheirSender", run: noticesOutlastTheirSender},
	{name: "DeletionNoticesLastAYear", ownStore: true, run: deletionNoticesLastAYear},
	{name: "TimerNoticesAreBounded", run: timerNoticesAreBounded},
}

const deletionNotice, timerNotice = conversation.NoticeDeletion, conversation.NoticeTimer

func (f *fixture) tryPutNotice(convo string, kind conversation.NoticeKind, did, data string) error {
	_, err := f.Store.PutNotice(f.ctx, convo, kind, persistence.Notice{Sender: did, Data: []byte(data)})
	return err
}

func (f *fixture) putNotice(convo string, kind conversation.NoticeKind, did, data string) {
	f.t.Helper()
	f.ok(f.tryPutNotice(convo, kind, did, data), "store a notice")
}

// notices returns the sorted data of the notices, or the error's code.
func (f *fixture) notices(convo string, kind conversation.NoticeKind, did string) string {
	found, err := f.Store.Notices(f.ctx, persistence.NoticesQuery{Convo: convo, Caller: did, Kind: kind, Limit: 100})
	if err != nil {
		return string(conversation.CodeOf(err))
	}
	data := make([]string, len(found))
	for i, n := range found {
		data[i] = string(n.Data)
	}
	slices.Sort(data)
	return strings.Join(data, " ")
}

func noticesAreForMembers(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob)
	f.putNotice(convo, deletionNotice, alice, "first")
	f.putNotice(convo, deletionNotice, alice, "first")
	f.putNotice(convo, timerNotice, alice, "timer")
	f.failsWith(f.tryPutNotice(convo, deletionNotice, carol, "c"), conversation.NotMember, "notice of an outsider")
	f.failsWith(f.tryPutNotice(newConvoID(), deletionNotice, alice, "a"), conversation.ConvoNotFound, "notice without a conversation")
	f.executeDirect(convo, bob, conversation.Leave{Target: bob})
	f.failsWith(f.tryPutNotice(convo, timerNotice, bob, "b"), conversation.NotMember, "timer of a former member")
	f.executeDirect(convo, alice, conversation.Send{Ciphertext: []byte("later"), Epoch: 1})
	f.putNotice(convo, deletionNotice, alice, "second")

	equal(f, f.notices(convo, deletionNotice, alice), "first second", "notices for a member")
	equal(f, f.notices(convo, deletionNotice, bob), "first", "notices for a former member")
	equal(f, f.notices(convo, deletionNotice, carol), "NotMember", "notices for an outsider")
	equal(f, f.notices(newConvoID(), deletionNotice, alice), "ConvoNotFound", "notices without a conversation")

	f.executeDirect(convo, alice, conversation.Replace{NewConvo: f.convo(alice)})
	f.failsWith(f.tryPutNotice(convo, timerNotice, alice, "late"), conversation.ConvoReplaced, "timer after the replacement")
	equal(f, f.notices(convo, timerNotice, alice), "timer", "timers")
}

func lateDeletionsAreAnnounced(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	announces := func(did, data string) bool {
		rev, err := f.Store.PutNotice(f.ctx, convo, deletionNotice, persistence.Notice{Sender: did, Data: []byte(data)})
		f.ok(err, "store a deletion")
		return rev > 0
	}
	newest := func() time.Time { return f.viewOf(convo, alice).LateDeletionAt }
	equal(f, announces(bob, "member") || !newest().IsZero(), false, "announced for a member")
	f.executeDirect(convo, bob, conversation.Leave{Target: bob})
	f.executeDirect(convo, alice, conversation.Send{Ciphertext: []byte("later"), Epoch: 1})
	equal(f, announces(bob, "former"), true, "announced for a former member")
	equal(f, f.notices(convo, deletionNotice, bob), "former member", "notices for their sender")
	first := newest()
	for i := range conversation.MaxLateNotices - 1 {
		announces(bob, strconv.Itoa(i))
	}
	equal(f, announces(bob, "former"), false, "announced again")
	f.failsWith(f.tryPutNotice(convo, deletionNotice, bob, "more"), conversation.NotMember, "deletion above the limit")
	equal(f, newest().After(first), true, "the time has advanced")

	f.executeDirect(convo, alice, conversation.Replace{NewConvo: f.convo(alice)})
	equal(f, announces(alice, "replaced"), true, "announced after the replacement")
}

func storedDeletionBecomesLate(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	announces := func(data string, late bool) bool {
		rev, err := f.Store.PutNotice(f.ctx, convo, deletionNotice, persistence.Notice{Sender: alice, Data: []byte(data), Late: late})
		f.ok(err, "store a deletion")
		return rev > 0
	}
	equal(f, announces("stuck", false), false, "announced before its message")
	equal(f, announces("stuck", true), true, "announced instead of its message")
	equal(f, announces("stuck", true), false, "announced again")
	for i := range conversation.MaxLateNotices - 1 {
		equal(f, announces(strconv.Itoa(i), true), true, "announced within the limit")
	}
	equal(f, announces("more", true), false, "announced above the limit")
}

func lostDeletionsArePassedOn(_ *testing.T, f *fixture) {
	alice, bob, carol := f.did("alice"), f.did("bob"), f.did("carol")
	convo := f.convo(alice, bob, carol)
	passOn := func(by, sender, data string) (int64, error) {
		return f.Store.PutNotice(f.ctx, convo, deletionNotice, persistence.Notice{Sender: sender, Data: []byte(data), PassedOnBy: by})
	}
	announces := func(by, sender, data string) bool {
		rev, err := passOn(by, sender, data)
		f.ok(err, "pass on a deletion")
		return rev > 0
	}
	erased := f.did("erased")
	equal(f, announces(alice, erased, "lost"), true, "announced")
	equal(f, announces(bob, erased, "lost"), false, "announced for the second member")
	equal(f, f.notices(convo, deletionNotice, carol), "lost", "notices")
	records, err := f.Store.AccountRecords(f.ctx, erased, persistence.RecordNotice, "", 2)
	f.ok(err, "read records")
	equal(f, len(records), 1, "notices in the export of their sender")
	_, err = passOn(f.did("dave"), alice, "outsider")
	f.failsWith(err, conversation.NotMember, "passed on by an outsider")

	for i := range conversation.MaxLateNotices {
		unsent := "unsent" + strconv.Itoa(i)
		f.putNotice(convo, deletionNotice, bob, unsent)
		equal(f, announces(alice, bob, unsent), true, "announced although it was stored")
	}
	equal(f, announces(carol, bob, "unsent0"), false, "a stored one announced again")

	f.executeDirect(convo, bob, conversation.Leave{Target: bob})
	for i := range conversation.MaxLateNotices + 1 {
		announces(bob, bob, strconv.Itoa(i))
	}
	f.putNotice(convo, deletionNotice, bob, "still within the limit")

	key, err := f.Store.StampKey(f.ctx)
	f.ok(err, "read the key")
	equal(f, len(key), 32, "size of the key")
}

func deletionsReachWhoHasLeftSince(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	f.executeDirect(convo, bob, conversation.Leave{Target: bob})
	f.executeDirect(convo, alice, conversation.Send{Ciphertext: []byte("later"), Epoch: 1})
	now := time.Now().Truncate(time.Millisecond)
	for data, offset := range map[string]time.Duration{"before": -time.Hour, "after": time.Hour} {
		for prefix, by := range map[string]string{"": "", "lost-": alice} {
			n := persistence.Notice{Sender: alice, Data: []byte(prefix + data), PassedOnBy: by, SentAt: now.Add(offset)}
			_, err := f.Store.PutNotice(f.ctx, convo, deletionNotice, n)
			f.ok(err, "store a deletion")
		}
	}
	equal(f, f.notices(convo, deletionNotice, alice), "after before lost-after lost-before", "notices for a member")
	equal(f, f.notices(convo, deletionNotice, bob), "before lost-before", "notices for a former member")
	found, err := f.Store.Notices(f.ctx, persistence.NoticesQuery{Convo: convo, Caller: bob, Kind: deletionNotice, Limit: 1})
	f.ok(err, "read notices")
	equal(f, found[0].SentAt.Equal(now.Add(-time.Hour)), true, "the time of the message")
}

func noticesComeInPages(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	for i := range 5 {
		f.putNotice(convo, deletionNotice, alice, strconv.Itoa(i))
	}
	seen := map[string]bool{}
	q := persistence.NoticesQuery{Convo: convo, Caller: alice, Kind: deletionNotice, Limit: 2}
	for _, want := range []int{2, 2, 1, 0} {
		page, err := f.Store.Notices(f.ctx, q)
		f.ok(err, "read a page")
		equal(f, len(page), want, "size of the page")
		for _, n := range page {
			seen[string(n.Data)], q.After = true, n.ID()
		}
	}
	equal(f, len(seen), 5, "different notices")
	counted, err := f.Store.CountUsage(f.ctx, alice)
	f.ok(err, "count usage")
	equal(f, counted, 5*(1+persistence.EntryOverhead), "stored bytes")
}

func noticesOutlastTheirSender(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice, bob)
	_, err := f.Store.PutNotice(f.ctx, convo, deletionNotice, persistence.Notice{Sender: alice, Admin: true, Data: []byte("a")})
	f.ok(err, "store a notice")
	f.executeDirect(convo, alice, conversation.Leave{Target: alice})
	f.ok(f.Store.ForgetMember(f.ctx, convo, alice), "forget the sender")
	_, err = f.Store.EraseAccountRows(f.ctx, alice, 100)
	f.ok(err, "erase the sender")
	found, err := f.Store.Notices(f.ctx, persistence.NoticesQuery{Convo: convo, Caller: bob, Kind: deletionNotice, Limit: 1})
	f.ok(err, "read notices")
	equal(f, len(found) == 1 && found[0].Sender == alice && found[0].Admin, true, "the admin's notice")

	f.executeDirect(convo, bob, conversation.Leave{Target: bob})
	f.purge(persistence.Purge{Convo: convo, Kept: persistence.Forever, Erased: bob, Limit: 100})
	records, err := f.Store.AccountRecords(f.ctx, alice, persistence.RecordNotice, "", 1)
	f.ok(err, "read records")
	equal(f, len(records), 0, "notices of a purged conversation")
}

func deletionNoticesLastAYear(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	f.putNotice(convo, deletionNotice, alice, "deletion")
	f.putNotice(convo, timerNotice, alice, "timer")
	for _, step := range []struct {
		days time.Duration
		want string
	}{{365, "deletion"}, {2, ""}} {
		f.ok(f.Raw.AgeNotices(f.ctx, convo, step.days*24*time.Hour), "age the notices")
		f.deleteExpired(persistence.Retention{}, 10)
		equal(f, f.notices(convo, deletionNotice, alice), step.want, "deletions")
		equal(f, f.notices(convo, timerNotice, alice), "timer", "timers")
	}
}

func timerNoticesAreBounded(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo, other := f.convo(alice, bob), f.convo(alice)
	newest := func() time.Time {
		equal(f, f.viewOf(other, alice).TimerAt.IsZero(), true, "no time without a timer")
		return f.viewOf(convo, alice).TimerAt
	}
	f.putNotice(other, deletionNotice, alice, "deletion")
	f.putNotice(convo, timerNotice, alice, "alice")
	first := newest()
	want := []string{"alice"}
	for i := range conversation.MaxTimerNotices + 1 {
		data := "bob" + strconv.Itoa(100+i)
		f.putNotice(convo, timerNotice, bob, data)
		if i > 0 {
			want = append(want, data)
		}
	}
	equal(f, f.notices(convo, timerNotice, alice), strings.Join(want, " "), "timers")
	equal(f, newest().After(first), true, "the time has advanced")
}
