package router

import (
	"context"
	"slices"
	"testing"
	"time"

	"catbird/router/traffic"
)

func TestTrafficHasCallsAndFailures(t *testing.T) {
	t.Parallel()
	e, subscribe := startCallEnv(t, nil)
	b := subscribe(e.createSession(bob))
	has := func(rows []traffic.Row, id string, failed bool) bool {
		return slices.ContainsFunc(rows, func(r traffic.Row) bool { return r.ID == id && r.Writes == 0 && (r.Errors == r.Requests) == failed })
	}
	var got traffic.Report
	for range 100 { // on a busy machine, a sample can end before a request does
		reports := make(chan traffic.Report, 1)
		go func() {
			ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
			defer cancel()
			report, _ := e.rt.config.Traffic.Sample(ctx) // no other is running
			reports <- report
		}()
		for len(reports) == 0 {
			b.call(markCall)
			e.post(alice, "updateRead", obj{"convoId": "ff", "seq": 1})
		}
		got = <-reports
		if has(got.Conversations, group, false) && has(got.Accounts, bob, false) && has(got.Conversations, "ff", true) && has(got.Accounts, alice, true) {
			return
		}
	}
	t.Errorf("got %+v, want the calls of bob and the failures of alice", got)
}
