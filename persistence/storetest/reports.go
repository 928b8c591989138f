package storetest

import (
	"testing"
	"time"

	"catbird/persistence"
)

var reportTests = []test{{name: "ReportsAreDeliveredAndExpire", ownStore: true, run: testReportsAreDeliveredAndExpire}}

func testReportsAreDeliveredAndExpire(_ *testing.T, f *fixture) {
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
	for i, age := range []time.Duration{time.Hour, 0} {
		n, err := f.Store.DeleteReports(f.ctx, age, 10)
		f.ok(err, "delete old reports")
		equal(f, n, 2*i, "deleted reports")
	}
}
