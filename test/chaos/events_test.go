package main

import (
	"cmp"
	"math"
	"testing"
	"time"

	"catbird/test/faults"
	"catbird/test/linearizability"
)

func TestWrongEventsAreDetected(t *testing.T) {
	check := eventCheck{
		memberships: []membership{{"c", "bob", 0, 2}, {"c", "bob", 5, math.MaxInt64}},
		ops:         []linearizability.Op{{Convo: "c", Return: time.Second, Output: linearizability.Output{Seq: 6}}},
		faults:      []faults.Window{{From: 0, To: 10 * time.Second}},
	}
	message := func(seq int64) receivedEvent { return receivedEvent{kind: "message", convo: "c", seq: seq} }
	changed := func(seq int64, at time.Duration) receivedEvent {
		return receivedEvent{at: at, kind: "changed", convo: "c", seq: seq}
	}
	for name, c := range map[string]struct {
		events []receivedEvent
		rule   string
	}{
		"all correct":        {[]receivedEvent{message(1), message(2), changed(5, 0), message(6)}, ""},
		"announced in time":  {[]receivedEvent{changed(6, 14*time.Second)}, ""},
		"announced too late": {[]receivedEvent{changed(6, 16*time.Second)}, ruleEventArrives},
		"missing":            {[]receivedEvent{changed(5, 0)}, ruleEventArrives},
		"twice":              {[]receivedEvent{message(6), message(6)}, ruleEventOrder},
		"gap":                {[]receivedEvent{changed(5, 0), message(7)}, ruleEventOrder},
		"after the removal":  {[]receivedEvent{message(2), message(3)}, ruleEventMembers},
	} {
		_, late := check.checkArrival("bob", c.events)
		if got := cmp.Or(check.checkSequence("bob", c.events), late, &Finding{}); got.Rule != c.rule {
			t.Errorf("%s: found %+v, want %q", name, got, c.rule)
		}
	}
	for last, missing := range map[int64]bool{5: false, 6: true} {
		check.memberships = []membership{{"c", "bob", 0, last}}
		if _, late := check.checkArrival("bob", []receivedEvent{message(5)}); (late != nil) != missing {
			t.Errorf("a member until seq %d received seq 5: found %+v", last, late)
		}
	}
}
