package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/test/faults"
	"catbird/test/linearizability"
)

// rulesOf returns the violated rules, sorted and without duplicates.
func rulesOf(found []Finding) string {
	var rules []string
	for _, f := range found {
		rules = append(rules, f.Rule)
	}
	slices.Sort(rules)
	return strings.Join(slices.Compact(rules), "; ")
}

func TestClaimLog(t *testing.T) {
	claimed := claimChange{Convo: "c", NewClaim: "s1", NewFence: 1, OldEnded: true}
	for _, test := range []struct {
		name string
		next claimChange
		want string
	}{
		{"released", claimChange{OldClaim: "s1", OldFence: 1, NewFence: 1}, ""},
		{"claimed again by its owner", claimChange{OldClaim: "s1", OldFence: 1, NewClaim: "s1", NewFence: 2}, ""},
		{"taken from a session that has ended", claimChange{OldClaim: "s1", OldFence: 1, NewClaim: "s2", NewFence: 2, OldEnded: true}, ""},
		{"direct write after the session has ended", claimChange{OldClaim: "s1", OldFence: 1, NewFence: 2, OldEnded: true}, ""},
		{"taken from an active session", claimChange{OldClaim: "s1", OldFence: 1, NewClaim: "s2", NewFence: 2}, "a claim is only taken from a session that has ended"},
		{"direct write during an active session", claimChange{OldClaim: "s1", OldFence: 1, NewFence: 2}, "a claim is only taken from a session that has ended"},
		{"claimed with the previous fence", claimChange{OldClaim: "s1", OldFence: 1, NewClaim: "s2", NewFence: 1, OldEnded: true}, "each owner of a conversation has a higher fence than the one before"},
		{"a fence that decreases", claimChange{OldClaim: "s1", OldFence: 1, NewFence: 0, OldEnded: true}, "a fence never decreases"},
		{"a missing change", claimChange{OldClaim: "s3", OldFence: 4, NewFence: 5, OldEnded: true}, "the claim log of a conversation has no gap"},
	} {
		t.Run(test.name, func(t *testing.T) {
			test.next.Convo = "c"
			if got := rulesOf(checkClaimLog([]claimChange{claimed, {Convo: "another", NewFence: 9, OldEnded: true}, test.next})); got != test.want {
				t.Errorf("violated: %q, want %q", got, test.want)
			}
		})
	}
}

// A node is known to be the owner between the end of the first request that shows it and the
// beginning of the last one.
func TestOwnershipIntervals(t *testing.T) {
	l := &ownerLog{seen: map[owner]*span{}}
	first := owner{convo: "c", node: "a", fence: 3}
	l.add(first, 10, 20)
	if got := l.intervals(); len(got) != 0 {
		t.Errorf("an owner that was seen once has the intervals %v", got)
	}
	l.add(first, 30, 40)
	l.add(first, 50, 60)
	l.add(owner{convo: "c", node: "b", fence: 4}, 70, 80)
	want := linearizability.OwnershipInterval{Convo: "c", Node: "a", Fence: 3, From: 20, To: 50}
	if got := l.intervals(); len(got) != 1 || got[0] != want {
		t.Errorf("intervals %v, want %v", got, want)
	}
}

func TestCrashesAreDetected(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"a.log": `{"msg":"panic: only logged"}` + "\n" + strings.Repeat("x", 100_000) + "\n",
		"b.log": `{"msg":"node ready"}` + "\npanic: index out of range\n\ngoroutine 1 [running]:\n",
		"c.log": "==================\nWARNING: DATA RACE\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	found, err := findCrashes(dir)
	if err != nil || len(found) != 2 || found[0].Text != "b.log: panic: index out of range" || found[1].Text != "c.log: WARNING: DATA RACE" {
		t.Errorf("findCrashes = %v, %v; want the crashes in b.log and c.log", found, err)
	}
}

// newAttempt returns an attempt of a client, from and to in milliseconds.
func newAttempt(client int, node string, from, to time.Duration, out linearizability.Outcome) linearizability.Op {
	return linearizability.Op{
		Client: client, Node: node, Convo: "c", Kind: linearizability.GetEpoch, Output: linearizability.Output{Outcome: out},
		Call: from * time.Millisecond, Return: to * time.Millisecond,
	}
}

func TestFaultRows(t *testing.T) {
	const ms = time.Millisecond
	ops := []linearizability.Op{
		newAttempt(1, "a", 0, 10, linearizability.Succeeded),
		newAttempt(1, "b", 100, 200, linearizability.Unknown),
		newAttempt(1, "a", 250, 260, linearizability.Succeeded),
		newAttempt(2, "a", 0, 20, linearizability.Succeeded),
		newAttempt(2, "c", 120, 150, linearizability.Refused),
		newAttempt(2, "c", 900, 930, linearizability.Succeeded),
	}
	windows := []faults.Window{{Fault: faults.Fault{Kind: faults.Freeze, Node: "b"}, From: 100 * ms, To: 300 * ms}}
	rows := faultRows(ops, windows)
	if len(rows) != 1 {
		t.Fatalf("got rows %+v, want one", rows)
	}
	got := rows[0]
	want := FaultRow{
		Kind: faults.Freeze, Count: 1, Requests: 3, Failed: 1, Affected: 250 * ms, Unaffected: 780 * ms,
		Before:  Latency{Count: 2, P50: 20 * ms, P99: 20 * ms, Max: 20 * ms},
		Latency: Latency{Count: 2, P50: 30 * ms, P99: 30 * ms, Max: 30 * ms},
	}
	if got != want {
		t.Errorf("row %+v\nwant %+v", got, want)
	}
	without, during := splitByFaults(ops, windows)
	if len(without) != 3 || len(during) != 3 {
		t.Errorf("%d attempts without faults and %d during faults, want 3 and 3", len(without), len(during))
	}
}

func TestCheckFailures(t *testing.T) {
	conclusive := []linearizability.Op{newAttempt(1, "a", 0, 1, linearizability.Succeeded), newAttempt(1, "a", 2, 3, linearizability.Refused)}
	if found := checkFailures(conclusive, shutdownFailureFilter(conclusive, nil)); len(found) != 0 {
		t.Errorf("found %v, want nothing", found)
	}
	if found := checkFailures(append(conclusive, newAttempt(1, "a", 4, 5, linearizability.Failed), newAttempt(1, "a", 6, 7, linearizability.Unknown)), shutdownFailureFilter(conclusive, nil)); len(found) != 1 ||
		!strings.HasPrefix(found[0].Text, "2 of 4 failed") {
		t.Errorf("found %v, want 2 of 4 failed", found)
	}
}

// Requests that are sent directly to a node may fail once it has stopped listening: here between
// 120 and 150.
func TestFailuresDuringShutdown(t *testing.T) {
	const ms = time.Millisecond
	failed := func(node string, from, to time.Duration, code conversation.Code) linearizability.Op {
		op := newAttempt(1, node, from, to, linearizability.Failed)
		op.Output.Code = code
		return op
	}
	shutdowns := []shutdown{{node: "a", began: 100 * ms, exited: 200 * ms, restarted: 300 * ms}, {node: "c", began: 400 * ms, exited: 500 * ms}}
	successes := []linearizability.Op{newAttempt(2, "a", 120, 130, linearizability.Succeeded), newAttempt(2, "a", 310, 320, linearizability.Succeeded)}
	for _, test := range []struct {
		name string
		op   linearizability.Op
		ok   bool
	}{
		{"unreachable after it has exited", failed("a", 210, 211, unreachable), true},
		{"the connection broke when it stopped listening", newAttempt(1, "a", 150, 160, linearizability.Unknown), true},
		{"unreachable, and not restarted", failed("c", 900, 901, unreachable), true},
		{"unreachable while it still responds to others", failed("a", 105, 106, unreachable), false},
		{"the connection broke while it still responds to others", newAttempt(1, "a", 105, 115, linearizability.Unknown), false},
		{"unreachable before the shutdown", failed("a", 50, 51, unreachable), false},
		{"unreachable after the restart", failed("a", 305, 306, unreachable), false},
		{"refused during the shutdown", failed("a", 150, 160, conversation.Unavailable), false},
		{"another node is unreachable", failed("b", 210, 211, unreachable), false},
		{"the load balancer is unreachable", failed(balancerName, 210, 211, unreachable), false},
	} {
		t.Run(test.name, func(t *testing.T) {
			ops := append(slices.Clone(successes), test.op)
			if found := checkFailures(ops, shutdownFailureFilter(ops, shutdowns)); (len(found) == 0) != test.ok {
				t.Errorf("found %v, want acceptable: %v", found, test.ok)
			}
		})
	}
}

func TestResultString(t *testing.T) {
	v := Result{
		Seed: 7, Faults: []FaultRow{{Kind: faults.Freeze, Count: 2, Affected: 1500 * time.Millisecond}}, Responses: []ResponseCount{{"", 3}, {noResponse, 1}},
		Findings: []Finding{
			{Rule: "a rule", Convo: "e", Text: "the history, which is long", Files: []string{"y.html"}},
			{Rule: "a rule", Convo: "c", Text: "the history", Files: []string{"x.html"}},
		},
		Undecided: []string{"d"},
	}
	text := v.String()
	for _, want := range []string{"seed 7", "freeze", "1.5s", "success", "no response", "VIOLATION: a rule", "conversation c", "the history", "see x.html", "also violated, see y.html", "UNDECIDED: the history of d"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is missing:\n%s", want, text)
		}
	}
	if v.OK() || (Result{Undecided: []string{"d"}}).OK() || !(Result{}).OK() {
		t.Error("OK must be true only without findings and undecided histories")
	}
	if strings.Contains(text, "which is long") {
		t.Errorf("the larger history is not omitted:\n%s", text)
	}
	v.Planned = true
	if text := v.String(); !strings.Contains(text, "p99 before") {
		t.Errorf("the latencies before the change are missing:\n%s", text)
	}
}
