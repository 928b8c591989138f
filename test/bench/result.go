package main

import (
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"
)

// result is one row of the output: Catbird, a baseline, their ratio, and the target.
type result struct {
	Name     string
	Catbird  string
	Baseline string
	Ratio    float64 // 0 if there is none
	Target   string
	Met      bool
	Notes    string
}

// printResults writes a table and reports whether all targets were met.
func printResults(w io.Writer, results []result) (met bool) {
	t := tabwriter.NewWriter(w, 0, 4, 2, ' ', 0)
	fmt.Fprintln(t, "benchmark\tCatbird\tbaseline\tratio\ttarget\t\tnotes")
	met = true
	for _, r := range results {
		outcome := "pass"
		switch {
		case !r.Met:
			outcome, met = "fail", false
		case r.Target == "none":
			outcome = ""
		}
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Name, r.Catbird, r.Baseline, formatRatio(r.Ratio), r.Target, outcome, r.Notes)
	}
	t.Flush()
	return met
}

func formatRatio(v float64) string {
	if v == 0 {
		return "-"
	}
	return fmt.Sprintf("%.2f", v)
}

// median returns the median of values, or 0 if there are none.
func median(values []float64) float64 { return quantile(values, .5) }

// quantile returns the q-quantile of values, or 0 if there are none. q is between 0 and 1.
func quantile(values []float64, q float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	return sorted[min(int(q*float64(len(sorted))), len(sorted)-1)]
}

func millis(d time.Duration) float64 { return d.Seconds() * 1e3 }
