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
		asServerEnv + "=1", "LEASE_TTL=" + leaseTTL.String(), "REQUEST_TIMEOUT=" + requestTimeout.String(), "DRAIN_DELAY=500ms",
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

// TestNodeFailures kills a node behind a load balancer, and then freezes one.
func TestNodeFailures(t *testing.T) {
	cfg := faults.Config{Network: faults.Direct}
	cfg.BalancerInterval = 100 * time.Millisecond
	c := startCluster(t, cfg)
	t.Run("killed node is replaced", func(t *testing.T) { testKilledNode(t, c) })
	t.Run("frozen node returns no stale epoch", func(t *testing.T) { testFrozenNode(t, c) })
}

// startBalancedLoad starts traffic through the load balancer.
func startBalancedLoad(t *testing.T, c *faults.Cluster) *harness.Load {
	t.Helper()
	load := harness.StartLoad(t, workload.Config{
		BaseURLs: []string{"http://cluster"}, HTTP: &http.Client{Transport: c.Balancer}, Conversations: 24, Members: 5, Clients: 8,
		ThinkTime:      20 * time.Millisecond,
		AttemptTimeout: leaseTTL + tolerance, // otherwise requests to a frozen node would hang
	})
	load.AwaitMore(t, 200)
	return load
}

func beginFaults(t *testing.T, c *faults.Cluster, all ...faults.Fault) {
	t.Helper()
	for _, f := range all {
		if err := c.Begin(t.Context(), f); err != nil {
			t.Fatalf("%s: %v", f, err)
		}
	}
}

func endFaults(t *testing.T, c *faults.Cluster, all ...faults.Fault) {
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
func testKilledNode(t *testing.T, c *faults.Cluster) {
	load := startBalancedLoad(t, c)
	kill(t, c.Cluster, "b")
	killedAt := time.Now()
	for _, g := range load.Groups() {
		harness.Await(t, "a message to "+g.ID, func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			return load.SendToEach(ctx, g.ID) == nil
		})
	}
	took := time.Since(killedAt)
	load.AwaitMore(t, 50)
	load.Stop()
	load.CheckErrors(t, conversation.OutcomeUnknown, harness.Unreachable, conversation.Unavailable)
	load.Verify(t, c.Client(t, "a", "c"))
	if took > leaseTTL+5*time.Second {
		t.Errorf("serving all conversations again took %v, want at most LEASE_TTL (%v) + 5s", took, leaseTTL)
	}
	t.Logf("all conversations were served %v after the kill, with LEASE_TTL=%v", took, leaseTTL)
	if err := c.Start(t.Context(), "b"); err != nil {
		t.Fatal(err)
	}
	awaitAgreement(t, c)
	checkOwners(t, c, faults.Nodes)
}

// A node that was frozen for longer than its lease returns no stale epoch when it resumes, and
// serves requests again.
func testFrozenNode(t *testing.T, c *faults.Cluster) {
	load := startBalancedLoad(t, c)
	freeze := faults.Fault{Kind: faults.Freeze, Node: "b"}
	beginFaults(t, c, freeze)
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
	endFaults(t, c, freeze)
	thawed := c.Client(t, "b")
	for _, g := range load.Groups() { // the node's first responses
		epoch, err := thawed.As(g.Members[0]).GetEpoch(t.Context(), g.ID)
		if err != nil {
			continue // the node has no session yet
		}
		// A commit that was waiting at the frozen node may have succeeded by now, so the epoch may be
		// higher, but never lower.
		now, err := others.As(g.Members[0]).GetEpoch(t.Context(), g.ID)
		if err != nil {
			t.Fatal(err)
		}
		if epoch < want[g.ID] || epoch > now {
			t.Errorf("the resumed node returned epoch %d for %s, want %d to %d", epoch, g.ID, want[g.ID], now)
		}
	}
	harness.Await(t, "the load balancer to use all nodes", func() bool { return c.Balancer.ReadyCount() == len(faults.Nodes) })
	for range 5 { // so that the requests take different paths
		if err := load.SendToEach(t.Context()); err != nil {
			t.Errorf("after all nodes are ready: %v", err)
		}
	}
	load.CheckErrors(t, conversation.OutcomeUnknown, harness.Unreachable, conversation.Unavailable)
	load.Verify(t, others)
	checkOwners(t, c, faults.Nodes)
}
