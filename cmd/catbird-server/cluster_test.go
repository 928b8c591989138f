package main

import (
	"context"
	"net/http"
	"os"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/internal/workload"
	"catbird/test/faults"
	"catbird/test/harness"
)

// startCluster starts a cluster of three processes. The test's cleanup stops it.
func startCluster(t *testing.T, cfg faults.Config) *faults.Cluster {
	t.Helper()
	var err error
	if cfg.Program, err = os.Executable(); err != nil {
		t.Fatal(err)
	}
	cfg.Env = []string{
		asServer + "=1", "LEASE_TTL=" + leaseTTL.String(), "REQUEST_TIMEOUT=" + requestTimeout.String(), "DRAIN_DELAY=500ms",
		"LOG_LEVEL=info,actor=warn,delivery=warn",
	}
	c, err := faults.Start(t.Context(), cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

// TestNodeFailures causes failures of a node behind a load balancer.
func TestNodeFailures(t *testing.T) {
	cfg := faults.Config{Network: faults.Direct}
	cfg.BalancerInterval = 100 * time.Millisecond
	c := startCluster(t, cfg)
	t.Run("killed node is replaced", func(t *testing.T) { replaceKilledNode(t, c) })
	t.Run("frozen node returns no stale epoch", func(t *testing.T) { freezeNode(t, c) })
}

// startBalancedLoad starts traffic through the load balancer.
func startBalancedLoad(t *testing.T, c *faults.Cluster) *harness.Load {
	t.Helper()
	load := harness.StartLoad(t, workload.Config{
		BaseURLs: []string{"http://cluster"}, HTTP: &http.Client{Transport: c.Balancer}, Conversations: 24, Members: 5, Clients: 8,
		ThinkTime:      20 * time.Millisecond,
		AttemptTimeout: leaseTTL + tolerance, // requests to a frozen node end only this way
	})
	load.AwaitMore(t, 200)
	return load
}

func cause(t *testing.T, c *faults.Cluster, all ...faults.Fault) {
	t.Helper()
	for _, f := range all {
		if err := c.Begin(t.Context(), f); err != nil {
			t.Fatalf("%s: %v", f, err)
		}
	}
}

func revert(t *testing.T, c *faults.Cluster, all ...faults.Fault) {
	t.Helper()
	for _, f := range all {
		if err := c.End(t.Context(), f); err != nil {
			t.Fatalf("end %s: %v", f, err)
		}
	}
}

func awaitAgreement(t *testing.T, c *faults.Cluster) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), faults.RecoveryTimeout)
	defer cancel()
	if err := c.AwaitAgreement(ctx); err != nil {
		t.Fatal(err)
	}
}

// After the session of a killed node has expired, other nodes serve its conversations.
func replaceKilledNode(t *testing.T, c *faults.Cluster) {
	load := startBalancedLoad(t, c)
	kill(t, c.Cluster, "b")
	killed := time.Now()
	for _, g := range load.Groups() {
		harness.Await(t, "a message to "+g.ID, func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			return load.SendToEach(ctx, g.ID) == nil
		})
	}
	took := time.Since(killed)
	load.AwaitMore(t, 50)
	load.Stop()
	load.CheckErrors(t, conversation.OutcomeUnknown, harness.Unreachable, conversation.Unavailable)
	load.Verify(t, c.Client(t, "a", "c"))
	if took > leaseTTL+5*time.Second {
		t.Errorf("all conversations were served after %v, with LEASE_TTL=%v", took, leaseTTL)
	}
	t.Logf("all conversations were served %v after the kill, with LEASE_TTL=%v", took, leaseTTL)
	if err := c.Start(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	awaitAgreement(t, c)
	checkOwners(t, c, faults.Nodes)
}

// A node that was frozen for longer than its lease returns no stale epoch when it continues, and serves requests
// again.
func freezeNode(t *testing.T, c *faults.Cluster) {
	load := startBalancedLoad(t, c)
	freeze := faults.Fault{Kind: faults.Freeze, Node: "b"}
	cause(t, c, freeze)
	load.AwaitMore(t, 100)
	others := c.Client(t, "a", "c")
	for _, g := range load.Groups() { // every epoch changes while b is frozen
		harness.Await(t, "a commit to "+g.ID, func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
			defer cancel()
			_, err := load.Commit(ctx, others, g, g.Members[0])
			return err == nil
		})
	}
	load.Stop()
	want := map[string]int64{}
	for _, g := range load.Groups() {
		epoch, err := others.As(g.Members[0]).GetEpoch(t.Context(), g.ID)
		if err != nil {
			t.Fatal(err)
		}
		want[g.ID] = epoch
	}
	revert(t, c, freeze)
	thawed := c.Client(t, "b")
	for _, g := range load.Groups() { // the node's first responses
		epoch, err := thawed.As(g.Members[0]).GetEpoch(t.Context(), g.ID)
		if err != nil {
			continue // the node has no session yet
		}
		// A commit that was waiting at the frozen node may have succeeded since, so the epoch may be higher, but
		// never lower.
		now, err := others.As(g.Members[0]).GetEpoch(t.Context(), g.ID)
		if err != nil {
			t.Fatal(err)
		}
		if epoch < want[g.ID] || epoch > now {
			t.Errorf("the node returns epoch %d of %s after it was frozen; other nodes return %d before and %d after", epoch, g.ID, want[g.ID], now)
		}
	}
	harness.Await(t, "the load balancer to use all nodes", func() bool { return c.Balancer.Ready() == len(faults.Nodes) })
	if err := load.SendToEach(t.Context()); err != nil {
		t.Errorf("after all nodes are ready: %v", err)
	}
	load.CheckErrors(t, conversation.OutcomeUnknown, harness.Unreachable, conversation.Unavailable)
	load.Verify(t, others)
	checkOwners(t, c, faults.Nodes)
}
