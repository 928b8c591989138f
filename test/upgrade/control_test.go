package upgrade

import (
	"testing"
	"time"

	"catbird/internal/workload"
	"catbird/router/admin"
	"catbird/test/harness"
	"catbird/test/tier"
)

// Node c is upgraded, and the others have the last release.
func TestRollbackAndDrainBesideTheLastRelease(t *testing.T) {
	tier.Long(t, "builds a release from git")
	current, err := harness.BuildServer(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	c := startCluster(t, buildRelease(t, lastRelease))
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	restart := func() {
		ok(errorOf(c.Stop(t.Context(), "c")))
		ok(errorOf(c.Start(t.Context(), harness.NodeConfig{Name: "c", Program: current})))
		ok(c.AwaitAgreement(t.Context()))
	}
	awaitActors := func(some bool) {
		t.Helper()
		harness.Await(t, "conversations to move", func() bool {
			s, err := c.Admin("c").Node(t.Context())
			return err == nil && (s.ActiveActors > 0) == some
		})
	}
	restart()
	load := harness.StartLoad(t, workload.Config{BaseURLs: []string{c.Nodes()[0].URL}, Conversations: 40, Members: 2, Rate: 100})
	awaitActors(true)
	ok(errorOf(c.Admin("c").Drain(t.Context())))
	awaitActors(false)
	ok(errorOf(c.Admin("c").Undrain(t.Context())))
	awaitActors(true)

	rollback := admin.FlagChange{ActorSystem: new(false), All: time.Now()}
	for _, name := range c.Names() {
		ok(errorOf(c.Admin(name).ChangeFlags(t.Context(), rollback)))
	}
	restart()
	for _, name := range c.Names() {
		if f, err := c.Admin(name).Flags(t.Context()); err != nil || f.ActorSystem {
			t.Errorf("the flags of %s are %+v, %v; want actors off", name, f, err)
		}
	}

	t.Log("only nodes of the last release receive a rollback, during a plan")
	ok(errorOf(c.Admin("c").ControlRollout(t.Context(), admin.RolloutCommand{Action: "start", Steps: "90:1h,100:1h"}))) // at 10%, c may own none
	// A node of the last release does not follow the stored share, and forwards only with actors on.
	ok(errorOf(c.Admin("a").ChangeFlags(t.Context(), admin.FlagChange{ActorSystem: new(true)})))
	awaitActors(true)
	ok(errorOf(c.Admin("a").ChangeFlags(t.Context(), admin.FlagChange{ActorSystem: new(false), All: time.Now()})))
	awaitActors(false)
	restart()
	if r, err := c.Admin("c").Rollout(t.Context()); err != nil || r.State != admin.RolloutAborted || *r.Percent != 0 || must(c.Admin("c").Flags(t.Context())).ActorSystem {
		t.Errorf("the rollout is %+v, %v; want it aborted, and actors off", r, err)
	}
	load.Stop()
	load.CheckErrors(t)
	load.Verify(t, c.Client(t, "c"))
}

func errorOf[T any](_ T, err error) error { return err }
