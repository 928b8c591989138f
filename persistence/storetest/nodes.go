package storetest

import (
	"strings"
	"testing"
	"time"

	"catbird/persistence"
)

func nodeRecords(t *testing.T, f *fixture) {
	start := func(node, address string) string {
		s := persistence.Session{ID: newID(), Node: node, Address: address, TTL: time.Second}
		f.ok(f.Store.StartSession(f.ctx, s), "start a session")
		f.ok(f.Store.SaveNodeReport(f.ctx, s.ID, node), "save a report")
		return s.ID
	}
	expire := func(session string) {
		_, err := f.Store.EndStalledSession(f.ctx, session, 0)
		f.ok(err, "end a stalled session")
	}
	want := func(want string) {
		t.Helper()
		records, err := f.Store.NodeRecords(f.ctx)
		f.ok(err, "list the nodes")
		var got []string
		for _, r := range records {
			got = append(got, r.Node+map[bool]string{true: " ended "}[r.Ended]+"="+r.Report)
			if r.TTL != time.Second || r.Address != "h:1" || r.EndedAgo < 0 || r.EndedAgo > time.Hour {
				t.Errorf("record %+v", r)
			}
		}
		equal(f, strings.Join(got, ", "), want, "nodes")
	}
	expire(start("restarted", "h:1"))
	stopped := start("stopped", "h:1")
	expire(start("died", "h:1"))
	start("single", "")
	start("restarted", "h:1")
	f.ok(f.Store.EndSession(f.ctx, stopped), "end")
	f.ok(f.Store.SaveNodeReport(f.ctx, stopped, "late"), "save a report after the end")
	want("restarted ended =restarted, stopped ended =, died ended =died, restarted=restarted")

	f.ok(f.Store.ForgetNode(f.ctx, "died"), "forget")
	f.ok(f.Store.ForgetNode(f.ctx, "restarted"), "forget a running node")
	want("restarted ended =, stopped ended =, died ended =, restarted=restarted")

	for range 11 {
		start("restarted", "h:1")
	}
	want("stopped ended =, died ended =" + strings.Repeat(", restarted=restarted", 11))
}
