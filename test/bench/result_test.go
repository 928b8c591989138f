package main

import (
	"io"
	"strings"
	"testing"
)

func TestVerdicts(t *testing.T) {
	ok := result{Target: "none", Valid: true}
	rounds := func(rates ...float64) result {
		return compare("", .85, samples{rates: rates}, samples{rates: []float64{100}})
	}
	for name, c := range map[string]struct {
		row           result
		passes, works bool
		printed       string
	}{
		"the median meets it":          {rounds(70, 90, 100), true, true, "pass"},
		"only the best round meets it": {rounds(70, 80, 90), false, true, "fail"},
		"the better of two meets it":   {rounds(70, 90), false, true, "fail"},
		"one figure, near the limit":   {ok.require(atMost(.35), .36), false, true, "fail"},
		"met, but a request failed":    {result{}.require(atLeast(.85), 1), false, false, "fail"},
		"nothing was sent":             {rounds(0), false, false, "fail"},
		"the baseline sent nothing":    {compare("", .85, samples{rates: []float64{1}}, samples{rates: []float64{0}}), false, false, "fail"},
		"only the goal is missed":      {ok.require(atMost(.35), .3).aim(atMost(.15), .3), true, true, "<= 0.15, missed"},
		"a goal without a requirement": {ok.aim(atLeast(1.5), 1.2), true, true, ">= 1.5, missed"},
	} {
		var table strings.Builder
		if passes := printResults(&table, []result{c.row}); passes != c.passes || !strings.Contains(table.String(), c.printed) {
			t.Errorf("%s: got %v, want %v and %q in\n%s", name, passes, c.passes, c.printed, &table)
		}
		if works := printInvalid(io.Discard, []result{c.row}); works != c.works {
			t.Errorf("%s, in a brief run: got %v, want %v", name, works, c.works)
		}
	}
}
