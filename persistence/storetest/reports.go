package storetest

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/persistence"
)

var reportTests = []test{
	{name: "ReportsAreDelivered", ownStore: true, run: reportsAreDelivered},
	{name: "ReportsExpireAfterTheyAreClosed", ownStore: true, run: reportsExpireAfterTheyAreClosed},
	{name: "ReportsAreListedAndClosed", run: reportsAreListedAndClosed},
	{name: "OpenReportsKeepTheirFiles", ownStore: true, run: openReportsKeepTheirFiles},
	{name: "ReportTagOutlastsDeletion", run: reportTagOutlastsDeletion},
}

func reportsAreDelivered(_ *testing.T, f *fixture) {
	report := persistence.Report{ID: "a", Reporter: f.did("alice"), Sender: f.did("bob"), Convo: "aa", Seq: 1, SentAt: now(), Content: []byte("x")}
	take := func(retry time.Duration, want, what string) {
		id, err := f.Store.TakeUndeliveredReport(f.ctx, retry)
		f.ok(err, what)
		equal(f, id, want, what)
	}
	f.ok(f.Store.AddReport(f.ctx, report), "add a report")
	take(0, "a", "a new report")
	take(0, "a", "after a failure")
	f.ok(f.Store.MarkReportDelivered(f.ctx, "a"), "mark it")
	f.ok(f.Store.AddReport(f.ctx, report), "repeat it")
	take(0, "", "after the delivery")
	report.ID = "b"
	f.ok(f.Store.AddReport(f.ctx, report), "add another")
	take(time.Hour, "b", "the other report")
	take(0, "", "while a node sends it")
}

func reportsExpireAfterTheyAreClosed(_ *testing.T, f *fixture) {
	const retention = conversation.ReportRetention
	id := f.report(f.did("alice"), f.did("bob"), "aa").ID
	expectDeleted := func(after time.Duration, want int, what string) {
		f.t.Helper()
		f.ok(f.Raw.AgeReport(f.ctx, id, after), "let time pass")
		n, err := f.Store.DeleteReports(f.ctx, retention, 10)
		f.ok(err, "delete old reports")
		equal(f, n, want, "deleted reports "+what)
	}
	expectDeleted(2*retention, 0, "while the report is open")
	f.ok(f.Store.CloseReport(f.ctx, id, ""), "close the report")
	expectDeleted(retention-time.Hour, 0, "an hour before the end of the retention")
	expectDeleted(2*time.Hour, 1, "after the retention")
}

// report stores a report with a new id.
func (f *fixture) report(reporter, sender, convo string) persistence.Report {
	f.t.Helper()
	r := persistence.Report{ID: randomHex(8), Reporter: reporter, Sender: sender, Convo: convo, Seq: 7, SentAt: now(), Reason: "spam", Content: []byte("x")}
	f.ok(f.Store.AddReport(f.ctx, r), "add a report")
	return r
}

func (f *fixture) listReports(q persistence.ReportsQuery) []persistence.Report {
	f.t.Helper()
	reports, err := f.Store.ListReports(f.ctx, q)
	f.ok(err, "list reports")
	return reports
}

func (f *fixture) findReport(id string) []persistence.Report {
	f.t.Helper()
	return f.listReports(persistence.ReportsQuery{ID: id, Limit: 1})
}

func reportsAreListedAndClosed(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	first, second := f.report(alice, f.did("bob"), "aa"), f.report(alice, f.did("bob"), "bb")
	expect := func(q persistence.ReportsQuery, want ...persistence.Report) {
		f.t.Helper()
		q.Limit = 100
		got := slices.DeleteFunc(f.listReports(q), func(r persistence.Report) bool { return r.Reporter != alice })
		for i := range want {
			if q.ID == "" {
				want[i].Content = nil
			}
		}
		if len(got) != len(want) || len(got) > 0 && !reflect.DeepEqual(got, want) {
			f.t.Fatalf("reports for %+v: got %+v, want %+v", q, got, want)
		}
	}
	first.CreatedAt, second.CreatedAt = f.findReport(first.ID)[0].CreatedAt, f.findReport(second.ID)[0].CreatedAt
	f.recent(first.CreatedAt, "time of the report")
	expect(persistence.ReportsQuery{}, first, second)
	expect(persistence.ReportsQuery{AfterTime: first.CreatedAt, AfterID: first.ID}, second)
	equal(f, len(f.listReports(persistence.ReportsQuery{Limit: 1})), 1, "reports with a limit of 1")

	f.ok(f.Store.CloseReport(f.ctx, first.ID, "note"), "close")
	first.Note, first.ClosedAt = "note", f.findReport(first.ID)[0].ClosedAt
	f.ok(f.Store.CloseReport(f.ctx, first.ID, "another note"), "close again")
	f.ok(f.Store.CloseReport(f.ctx, "unknown", ""), "close an unknown report")
	expect(persistence.ReportsQuery{}, second)
	f.recent(*first.ClosedAt, "time of the closing")
	expect(persistence.ReportsQuery{Closed: true}, first, second)
	expect(persistence.ReportsQuery{ID: first.ID}, first)
	expect(persistence.ReportsQuery{ID: "unknown"})
}

func openReportsKeepTheirFiles(_ *testing.T, f *fixture) {
	alice, bob := f.did("alice"), f.did("bob")
	convo := f.convo(alice)
	shared, single, unreported, unsent := f.arrived(convo, alice), f.arrived(convo, alice), f.arrived(convo, alice), f.arrived(convo, alice)
	message := send(0, "files")
	message.Attachments = []string{shared, single, unreported}
	seq := f.executeDirect(convo, alice, message).Seq
	for id, uploads := range map[string][]string{"a": {shared, single, single, unsent, "unknown"}, "b": {shared}} {
		r := persistence.Report{ID: id, Reporter: bob, Sender: alice, Convo: convo, SentAt: now(), Content: []byte{}, Unproven: true, Versions: []byte("v"), Uploads: uploads}
		f.ok(f.Store.AddReport(f.ctx, r), "add a report")
		stored := f.findReport(id)[0]
		equal(f, stored.Unproven && string(stored.Versions) == "v", true, "the report is unproven and has its versions")
	}
	expectDeleted := func(when string, want ...string) {
		f.t.Helper()
		taken, err := f.Store.TakeExpiredUploads(f.ctx, time.Hour, 10)
		f.ok(err, "take expired uploads")
		var got []string
		for _, u := range taken {
			got = append(got, u.ID)
		}
		equal(f, fmt.Sprint(slices.Sorted(slices.Values(got))), fmt.Sprint(slices.Sorted(slices.Values(want))), "files deleted "+when)
	}
	f.deleteMessages(convo, alice, seq)
	expectDeleted("with the message", unreported)
	f.ok(f.Store.RequestErasure(f.ctx, alice), "request the erasure of the owner")
	live, err := f.Store.ListUploads(f.ctx, "", 10)
	f.ok(err, "list uploads")
	equal(f, len(live) == 2 && live[0].ID == min(single, shared) && live[1].ID == max(single, shared), true, "only the files of reports are live")
	_, err = f.Store.EraseAccountRows(f.ctx, alice, 10)
	f.ok(err, "erase the owner")
	expectDeleted("with the account", unsent)
	_, err = f.Store.FindKeptUpload(f.ctx, "a", single)
	f.ok(err, "find a file of the report")
	_, err = f.Store.FindKeptUpload(f.ctx, "b", single)
	f.failsWith(err, conversation.UploadNotFound, "find a file of another report")
	f.ok(f.Store.CloseReport(f.ctx, "a", ""), "close a report")
	expectDeleted("with the first report", single)
	files, err := f.Store.AccountRecords(f.ctx, alice, persistence.RecordFile, "", 10)
	f.ok(err, "list the remaining files")
	equal(f, len(files) == 1 && files[0].Until.Equal(conversation.KeptForever), true, "the file of an open report does not expire")
	f.ok(f.Store.CloseReport(f.ctx, "b", ""), "close the other report")
	expectDeleted("with the last report", shared)
}

// testTag is the report tag of the messages from tagged.
var testTag = bytes.Repeat([]byte{7}, 32)

// tagged returns a message whose report tag follows padding bytes of other authenticated data.
func (f *fixture) tagged(convo string, epoch int64, padding int) conversation.Send {
	id, err := hex.DecodeString(convo)
	f.ok(err, "decode the id")
	header := binary.BigEndian.AppendUint64(append([]byte{0, 1, 0, 2}, mlstest.Vector(id)...), uint64(epoch))
	fields := mlstest.Vector(make([]byte, padding), []byte{8, 32}, testTag)
	return conversation.Send{Epoch: epoch, Ciphertext: slices.Concat(header, []byte{1}, fields, []byte("secret"))}
}

func (f *fixture) reportTag(convo, id string) []byte {
	f.t.Helper()
	tag, err := f.Store.ReportTag(f.ctx, convo, id)
	f.ok(err, "read a report tag")
	return tag
}

func reportTagOutlastsDeletion(_ *testing.T, f *fixture) {
	alice := f.did("alice")
	convo := f.convo(alice)
	f.sameBytes(f.reportTag(convo, f.executeDirect(convo, alice, send(0, "plain")).ID), nil, "tag of a plain message")
	f.sameBytes(f.reportTag(convo, newID()), nil, "tag of an unknown message")
	for _, padding := range []int{0, persistence.PrefixSize} {
		sent := f.executeDirect(convo, alice, f.tagged(convo, 0, padding))
		f.sameBytes(f.reportTag(convo, sent.ID), testTag, "tag of a message")
		f.sameBytes(f.reportTag(newConvoID(), sent.ID), nil, "tag in another conversation")
		f.deleteMessages(convo, alice, sent.Seq)
		f.sameBytes(f.reportTag(convo, sent.ID), testTag, "tag of a tombstone")
	}
}
