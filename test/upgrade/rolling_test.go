package upgrade

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/internal/workload"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// Clients do not retry, so every request must succeed at its first attempt.
func TestRollingUpgrade(t *testing.T) {
	tier.Long(t, "builds a release from git")
	current, err := harness.BuildServer(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	release := buildRelease(t, lastRelease)
	c := startCluster(t, release)
	balanced := &http.Client{Transport: c.Balancer}
	load := harness.StartLoad(t, workload.Config{
		BaseURLs: []string{"http://balancer"}, HTTP: balanced, Conversations: 24, Members: 4, Clients: 16, Rate: 100,
	})
	var slowest slowestRequest
	newClient := func(device string) *catbird.Client {
		return harness.Client(t, func(cfg *catbird.Config) { cfg.HTTP, cfg.DeviceID, cfg.Observe = balanced, device, slowest.observe }, "http://balancer")
	}
	invitations := startInvitations(t, newClient)

	awaitTraffic := func() {
		load.AwaitMore(t, 200)
		invitations.awaitMore(t, 2*inviters)
	}
	awaitTraffic()
	for _, step := range []struct{ name, program string }{{"upgrade", current}, {"rollback", release}} {
		for _, name := range c.Names() {
			if _, err := c.Stop(t.Context(), name); err != nil {
				t.Fatal(err)
			}
			if _, err := c.Start(t.Context(), harness.NodeConfig{Name: name, Program: step.program}); err != nil {
				t.Fatal(err)
			}
			awaitTraffic()
			t.Logf("%s of %s: the slowest request took %v", step.name, name, slowest.take())
		}
		invitations.retryAll(t)
	}
	load.Stop()
	invitations.stop()
	load.CheckErrors(t)
	load.Verify(t, newClient(""))
	checkIntegrity(t, c.Admin("a"))
	t.Logf("%d changes and %d invitations were acknowledged", load.Acknowledged(), invitations.rounds.Load())
}

// startCluster starts three nodes behind a load balancer.
func startCluster(t *testing.T, program string) *harness.Cluster {
	c := harness.NewCluster(harness.Config{
		Program: program, LogDir: t.ArtifactDir(), BalancerInterval: 100 * time.Millisecond,
		Env: []string{
			"DATABASE_URL=" + servers.Postgres(t), "DATABASE_MAX_CONNECTIONS=10", "REDIS_URL=" + servers.Redis(t),
			"CLUSTER_SECRET=" + harness.ClusterSecret, "ENABLE_ACTOR_SYSTEM=true", "RATE_LIMIT_RPS=0", "DRAIN_DELAY=1s",
			"MESSAGE_RETENTION=1y", // the upgrade step: the default differs between the releases
		},
	})
	t.Cleanup(func() {
		if err := c.Close(context.Background()); err != nil {
			t.Error(err)
		}
	})
	for _, name := range []string{"a", "b", "c"} {
		if _, err := c.Start(t.Context(), harness.NodeConfig{Name: name}); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// slowestRequest keeps the longest duration of a request.
type slowestRequest struct {
	mu   sync.Mutex
	took time.Duration
}

func (s *slowestRequest) observe(o catbird.Observation) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.took = max(s.took, o.Duration)
}

// take returns the longest duration since the last call.
func (s *slowestRequest) take() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	took := s.took
	s.took = 0
	return took.Round(time.Millisecond)
}
