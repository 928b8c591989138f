package main

import (
	"fmt"
	"io"
	"math"
	"slices"
	"text/tabwriter"
	"time"
)

// result is one row of the output: Catbird, a baseline, their ratio, what is required, and a goal.
type result struct {
	Name     string
	Catbird  string
	Baseline string
	Ratio    float64 // 0 if there is none
	Target   string  // the requirement, or "none"
	Missed   bool    // the figure misses the requirement
	Valid    bool    // false if a request has failed, or a check of the data
	Goal     string  // "" if there is none; missing it fails nothing
	Notes    string
}

// bound is a limit for a figure.
type bound struct {
	limit float64
	upper bool
}

func atLeast(limit float64) bound { return bound{limit, false} }
func atMost(limit float64) bound  { return bound{limit, true} }

func (b bound) holds(v float64) bool { return b.upper && v <= b.limit || !b.upper && v >= b.limit }

func (b bound) String() string {
	if b.upper {
		return fmt.Sprintf("<= %.3g", b.limit)
	}
	return fmt.Sprintf(">= %.3g", b.limit)
}

// require returns r with a requirement for its figure, which is the median if there are several rounds.
func (r result) require(b bound, figure float64) result {
	r.Target, r.Missed = b.String(), r.Missed || !b.holds(figure)
	return r
}

// aim returns r with a goal for its figure.
func (r result) aim(b bound, figure float64) result {
	if r.Goal = b.String(); !b.holds(figure) {
		r.Goal += ", missed"
	}
	return r
}

// printResults writes a table and reports whether all requirements were met.
func printResults(w io.Writer, results []result) (met bool) {
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "benchmark\tCatbird\tbaseline\tratio\trequired\t\tgoal\tnotes")
	met = true
	for _, r := range results {
		outcome := "pass"
		switch {
		case !r.Valid || r.Missed:
			outcome, met = "fail", false
		case r.Target == "none":
			outcome = ""
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Name, r.Catbird, r.Baseline, formatRatio(r.Ratio), r.Target, outcome, r.Goal, r.Notes)
	}
	t.Flush()
	return met
}

// printInvalid writes the results that have errors or have measured nothing, and reports whether there are none.
func printInvalid(w io.Writer, results []result) (valid bool) {
	valid = true
	for _, r := range results {
		if !r.Valid || math.IsNaN(r.Ratio) || math.IsInf(r.Ratio, 0) {
			valid = false
			fmt.Fprintf(w, "%s: %s against %s; %s\n", r.Name, r.Catbird, r.Baseline, r.Notes)
		}
	}
	return valid
}

func formatRatio(v float64) string {
	if v == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", v)
}

// median returns the median of values, or 0 if there are none.
func median(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// quantile returns the q-quantile of values, or 0 if there are none. q is between 0 and 1.
func quantile(values []float64, q float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return sorted[min(int(q*float64(len(sorted))), len(sorted)-1)]
}

func millis(d time.Duration) float64 { return d.Seconds() * 1e3 }
