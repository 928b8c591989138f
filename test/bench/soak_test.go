package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"catbird/internal/workload"
	"catbird/test/tier"
)

// A short soak test samples every resource. It does not check for growth, because usage still rises
// shortly after startup.
func TestSoak(t *testing.T) {
	tier.Long(t, "runs a node under load")
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	o := SoakOptions{Binary: self, Duration: 2 * time.Second, Clients: 4, Accounts: 20, Conversations: 400, ActorMax: 50, Log: t.Output()}
	o.ProfileDir = t.TempDir()
	r, err := Soak(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if !r.Load.OK() || r.Load.Total.OK == 0 || r.Load.Total.Failed > 0 {
		t.Errorf("got load report %+v, want only successful operations", r.Load)
	}
	if profile, err := os.ReadFile(filepath.Join(o.ProfileDir, "c.pprof")); !bytes.HasPrefix(profile, []byte("\x1f\x8b")) {
		t.Errorf("the heap profile is not compressed data: %.20q, %v", profile, err)
	}
	seen := map[string]bool{}
	for _, l := range r.Usage {
		seen[l.Node+": "+l.Resource] = l.First > 0 && l.Middle > 0 && l.Last > 0 && l.Peak >= l.Last
	}
	for _, res := range nodeResources {
		for _, node := range []string{"a", "b", "c"} {
			if !seen[node+": "+res.name] {
				t.Errorf("no samples of the %s of node %s", res.name, node)
			}
		}
	}
	if !seen["all: "+databaseConnections.name] {
		t.Errorf("no samples of the %s", databaseConnections.name)
	}
	if len(r.BoundedUsage) != len(nodeResources) {
		t.Errorf("got usage %+v for the node with ACTOR_MAX, want %d resources", r.BoundedUsage, len(nodeResources))
	}
	if r.Conversations != o.Conversations || r.PeakActors == 0 || r.PeakActors > o.ActorMax {
		t.Errorf("got %d conversations loaded and at most %d in memory, want %d and 1 to %d", r.Conversations, r.PeakActors, o.Conversations, o.ActorMax)
	}
	var out bytes.Buffer
	if err := PrintSoak(&out, r); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "400 conversations loaded once") {
		t.Errorf("the output lacks the number of loaded conversations:\n%s", &out)
	}
}

// Growth, failures and wrong data each fail the soak test.
func TestSoakReportOK(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*SoakReport)
		ok     bool
	}{
		"good":                          {func(*SoakReport) {}, true},
		"as many actors as allowed":     {func(r *SoakReport) { r.PeakActors = r.ActorMax }, true},
		"an operation failed":           {func(r *SoakReport) { r.Load.Total.Failed = 1 }, false},
		"not verified":                  {func(r *SoakReport) { r.Load.Verification.Complete = false }, false},
		"a lost message":                {func(r *SoakReport) { r.Load.Verification.Counts = map[workload.FindingKind]int64{workload.Lost: 1} }, false},
		"a node grows":                  {func(r *SoakReport) { r.Usage[1].Stable = false }, false},
		"the node with ACTOR_MAX grows": {func(r *SoakReport) { r.BoundedUsage[0].Stable = false }, false},
		"more actors than allowed":      {func(r *SoakReport) { r.PeakActors = r.ActorMax + 1 }, false},
		"no actors":                     {func(r *SoakReport) { r.PeakActors = 0 }, false},
	} {
		r := SoakReport{
			Load:  &workload.Report{Verification: workload.Verification{Complete: true}},
			Usage: []resourceUsage{{Stable: true}, {Stable: true}}, BoundedUsage: []resourceUsage{{Stable: true}}, PeakActors: 40, ActorMax: 50,
		}
		c.change(&r)
		if got := r.OK(); got != c.ok {
			t.Errorf("%s: OK() = %t, want %t", name, got, c.ok)
		}
	}
}
