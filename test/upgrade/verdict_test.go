package upgrade

import (
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/internal/ctxwait"
	"catbird/router/admin"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/tier"
)

// The verdict covers the nodes of the last release, and is available through them.
func TestVerdictDuringAnUpgrade(t *testing.T) {
	tier.Long(t, "builds a release from git")
	current := must(harness.BuildServer(t.Context(), t.TempDir()))
	c := startCluster(t, buildRelease(t, lastRelease))
	operator := must(admin.NewClient(must(config.AdminClient(harness.ClusterSecret, time.Minute)), "a", "https://"+must(c.Node("a")).InternalAddr()))
	expect := func(want ...string) {
		t.Helper()
		var got []string
		for began := time.Now(); time.Since(began) < 30*time.Second; ctxwait.Sleep(t.Context(), 500*time.Millisecond) {
			got = nil
			for _, f := range must(operator.Cluster(t.Context())).Findings {
				if f.Problem {
					got = append(got, f.Kind+" "+f.Node)
				}
			}
			if slices.Sort(got); slices.Equal(got, want) {
				return
			}
		}
		t.Fatalf("problems: %s; want %s", strings.Join(got, ", "), want)
	}
	const wrongSecret = "CLUSTER_SECRET=YW5vdGhlciBzZWNyZXQgZm9yIHRlc3RzIGFsb25lLCAzMiBieXRlcyBhbmQgbW9yZQ=="
	wrong := c.Launch(t, harness.NodeConfig{Name: "wrong", Program: current, Env: []string{wrongSecret}})
	must(c.Start(t.Context(), harness.NodeConfig{Name: "new", Program: current}))
	must(c.Start(t.Context(), harness.NodeConfig{Name: "short", Env: []string{"MESSAGE_RETENTION=2h"}}))
	c.Launch(t, harness.NodeConfig{Name: "apart", Env: []string{"GOSSIP_JOIN="}})
	must(c.Stop(t.Context(), "b"))
	must(c.Kill("c"))
	expect("died c", "isolated apart", "isolated wrong", "settings short")
	if wrong.Logged("node ready") {
		t.Error("a node with a wrong secret became ready")
	}
}
