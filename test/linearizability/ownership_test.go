package linearizability_test

import (
	"strings"
	"testing"
	"time"

	"catbird/test/linearizability"
)

func TestOwnership(t *testing.T) {
	serve := func(node string, fence int64, from, to int) linearizability.OwnershipInterval {
		return linearizability.OwnershipInterval{Convo: "c", Node: node, Session: node + "'s", Fence: fence, From: time.Duration(from), To: time.Duration(to)}
	}
	other := serve("x", 9, 0, 100)
	other.Convo = "d"
	tests := map[string]struct {
		intervals []linearizability.OwnershipInterval
		rules     []string
	}{
		"sequential intervals":                 {[]linearizability.OwnershipInterval{serve("a", 1, 0, 5), serve("b", 2, 5, 9), serve("a", 4, 12, 20), other}, nil},
		"interval between two observations":    {[]linearizability.OwnershipInterval{serve("a", 1, 0, 0), serve("a", 1, 9, 9), serve("b", 2, 10, 10)}, nil},
		"two owners":                           {[]linearizability.OwnershipInterval{serve("a", 1, 0, 5), serve("b", 2, 4, 9)}, []string{"one at a time"}},
		"owner within the interval of another": {[]linearizability.OwnershipInterval{serve("a", 1, 0, 0), serve("a", 1, 9, 9), serve("b", 2, 5, 5)}, []string{"one at a time"}},
		"long interval, and one after a third": {[]linearizability.OwnershipInterval{serve("a", 1, 0, 50), serve("b", 2, 51, 52), serve("c", 3, 40, 60)}, []string{"one at a time", "one at a time"}},
		"overlapping observations":             {[]linearizability.OwnershipInterval{serve("a", 1, 9, 2), serve("b", 2, 7, 3), serve("c", 3, 11, 8)}, nil},
		"observation within another interval":  {[]linearizability.OwnershipInterval{serve("a", 1, 0, 10), serve("b", 2, 7, 3)}, []string{"one at a time"}},
		"observations in the wrong order":      {[]linearizability.OwnershipInterval{serve("a", 2, 3, 1), serve("b", 1, 7, 5)}, []string{"higher fence"}},
		"duplicate fence":                      {[]linearizability.OwnershipInterval{serve("a", 3, 0, 5), serve("b", 3, 6, 9)}, []string{"higher fence"}},
		"decreasing fence":                     {[]linearizability.OwnershipInterval{serve("a", 3, 0, 5), serve("b", 2, 6, 9)}, []string{"higher fence"}},
		"same node with another fence":         {[]linearizability.OwnershipInterval{serve("a", 3, 0, 5), serve("a", 4, 4, 9)}, []string{"one at a time"}},
		"same fence with another claim":        {[]linearizability.OwnershipInterval{serve("a", 3, 0, 5), {Convo: "c", Node: "a", Session: "later", Fence: 3, From: 6, To: 7}}, []string{"higher fence"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			h := historyOf()
			h.Ownership = tt.intervals
			r := check(t, h, linearizability.CheckConfig{})
			if len(r.Violations) != len(tt.rules) || r.OK() != (len(tt.rules) == 0) {
				t.Fatalf("got violations %v, want %q", r.Violations, tt.rules)
			}
			for i, v := range r.Violations {
				if !strings.Contains(v.Rule, tt.rules[i]) || v.Convo != "c" || !strings.Contains(v.Text, "served c under fence") {
					t.Errorf("%v, want %q", v, tt.rules[i])
				}
			}
		})
	}
}
