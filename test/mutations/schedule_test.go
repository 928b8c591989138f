package mutations

import (
	"testing"

	"go.uber.org/goleak"

	"catbird/conversation"
	"catbird/test/tier"
)

func TestMain(m *testing.M) {
	tier.MorePackage()
	goleak.VerifyTestMain(m)
}

// schedules cause a violation with their mutation, and none without it.
var schedules = []struct {
	mutation mutation
	run      func(c *testCluster)
	// twoOwners is set if the checker also reports that two nodes serve the conversation from
	// memory at the same time.
	twoOwners bool
}{
	{appendWithoutFence, appendArrivesAfterExpiry, false},
	{appendWithoutFence, firstAppendArrivesAfterClaim, true},
	{peekIgnoresClaim, firstChangeAtAnotherNode, true},
	{releaseWithoutFence, releaseArrivesAfterReload, false},
	{reloadKeepsFence, appendArrivesAfterReload, false},
	{writeDespiteClaim, writeWithoutActors, false},
	{readAfterExpiry, readFromExpiredOwner, true},
	{readUnderNewSession, readFromRestartedSession, true},
	{readDuringAppend, readBeforeReply, false},
	{retryWithNewID, retryAfterSuccess, false},
	{retryReturnsRefusal, retryIsRefused, false},
}

// TestMutationsAreDetected runs every schedule with and without its mutation.
func TestMutationsAreDetected(t *testing.T) {
	for name, open := range map[string]func(testing.TB) database{
		"memory":     inMemory,
		"PostgreSQL": onPostgres,
	} {
		t.Run(name, func(t *testing.T) {
			db := open(t)
			for _, s := range schedules {
				t.Run(string(s.mutation), func(t *testing.T) {
					for _, m := range []mutation{"", s.mutation} {
						c := newCluster(t, db, m)
						func() {
							defer c.stop()
							s.run(c)
						}()
						checkDetected(t, c, s.twoOwners)
					}
				})
			}
		})
	}
}

// checkDetected requires that the checker reports a violation if the cluster is
// mutated, and none otherwise.
func checkDetected(t *testing.T, c *testCluster, twoOwners bool) {
	t.Helper()
	mutated := c.mutated.mutation != ""
	report := c.check(t)
	var order, owners int
	for _, v := range report.Violations {
		t.Logf("mutated: %v: %s", mutated, v)
		if len(v.Ops) > 0 {
			order++
		} else {
			owners++
		}
	}
	if report.OK() == mutated || (order > 0) != mutated || (owners > 0) != (mutated && twoOwners) {
		t.Errorf("mutated: %v: got %d violations of linearizability and %d of single ownership, want violations only if mutated: %+v", mutated, order, owners, report.Results)
	}
}

func commit(text string) conversation.Command { return conversation.Commit{Commit: []byte(text)} }

// An append is delayed until the session of its node has expired and another
// node has loaded the conversation.
func appendArrivesAfterExpiry(c *testCluster) {
	a, session := c.startWithActors("a")
	b, _ := c.startWithActors("b")
	reader := c.startWithoutActors("reader")
	a.readEpoch(alice)
	arrive := make(chan struct{})
	late := c.network.inject(appendRows, fault{delay: arrive})
	cancel, done := a.executeAsync(alice, commit("late"))
	<-late.sent
	session.expire()
	b.readEpoch(alice)
	close(arrive)
	<-late.executed
	reader.readEpoch(alice)
	b.readEpoch(alice)
	cancel()
	<-done
}

// An append that claims is delayed until another node has loaded the conversation.
func firstAppendArrivesAfterClaim(c *testCluster) {
	a, _ := c.startWithActors("a")
	b, _ := c.startWithActors("b")
	arrive := make(chan struct{})
	late := c.network.inject(appendRows, fault{delay: arrive})
	cancel, done := a.executeAsync(alice, commit("late"))
	<-late.sent
	b.readEpoch(alice)
	close(arrive)
	<-late.executed
	cancel()
	<-done
	a.readEpoch(alice)
	b.readEpoch(alice)
}

// A node with actors receives a change to a conversation that another node serves from memory.
func firstChangeAtAnotherNode(c *testCluster) {
	a, _ := c.startWithActors("a")
	b, _ := c.startWithActors("b")
	a.readEpoch(alice)
	retry := c.network.inject(writeDirect, fault{}) // after b has found the owner
	cancel, done := b.executeAsync(alice, commit("commit"))
	select {
	case <-retry.executed:
	case <-done:
	}
	cancel()
	<-done
	b.readEpoch(alice)
	a.readEpoch(alice)
}

// The reply to a release is lost, and the release is delayed until its node has
// loaded the conversation again.
func releaseArrivesAfterReload(c *testCluster) {
	a, _ := c.startWithActors("a")
	writer := c.startWithoutActors("writer")
	a.readEpoch(alice)
	arrive := make(chan struct{})
	late := c.network.inject(releaseClaim, fault{replyLost: true, delay: arrive})
	_ = a.registry.ReleaseClaim(c.t.Context(), c.convo) // reports the lost reply only if the actor was idle
	<-late.sent
	a.readEpoch(alice)
	close(arrive)
	<-late.executed
	writer.tryCommit()
	writer.readEpoch(alice)
	a.readEpoch(alice)
}

// The reply to an append is lost, and the append is delayed until its node has
// loaded the conversation again.
func appendArrivesAfterReload(c *testCluster) {
	a, _ := c.startWithActors("a")
	reader := c.startWithoutActors("reader")
	a.readEpoch(alice)
	arrive := make(chan struct{})
	late := c.network.inject(appendRows, fault{replyLost: true, delay: arrive})
	c.network.inject(appendRows, fault{refused: true}) // all retries fail
	a.execute(c.t.Context(), alice, commit("late"))
	a.readEpoch(alice)
	close(arrive)
	<-late.executed
	reader.readEpoch(alice)
	a.readEpoch(alice)
}

// A node without actors writes to a conversation that another node serves from
// memory.
func writeWithoutActors(c *testCluster) {
	a, _ := c.startWithActors("a")
	writer := c.startWithoutActors("writer")
	a.readEpoch(alice)
	writer.tryCommit()
	writer.readEpoch(alice)
	a.readEpoch(alice)
}

// tryCommit sends a commit to a node without actors and cancels the request after the first
// attempt, because the node retries while another one owns the conversation.
func (n *node) tryCommit() {
	attempt := n.cluster.network.inject(writeDirect, fault{})
	cancel, done := n.executeAsync(alice, commit("commit"))
	<-attempt.executed
	cancel()
	<-done
}

// A node receives a read after its session has expired and another node has
// stored a commit.
func readFromExpiredOwner(c *testCluster) {
	a, session := c.startWithActors("a")
	b, _ := c.startWithActors("b")
	a.readEpoch(alice)
	session.expire()
	b.execute(c.t.Context(), alice, commit("commit"))
	b.readEpoch(alice)
	a.readEpoch(alice)
}

// Like readFromExpiredOwner, but the node has begun a new session before the read.
func readFromRestartedSession(c *testCluster) {
	a, session := c.startWithActors("a")
	b, _ := c.startWithActors("b")
	a.readEpoch(alice)
	session.expire()
	b.execute(c.t.Context(), alice, commit("commit"))
	session.begin()
	a.readEpoch(alice)
}

// A commit is stored and visible to other nodes, but its own node has not
// received the reply yet.
func readBeforeReply(c *testCluster) {
	a, _ := c.startWithActors("a")
	reader := c.startWithoutActors("reader")
	a.readEpoch(alice)
	reply := make(chan struct{})
	slow := c.network.inject(appendRows, fault{delayReply: reply})
	_, done := a.executeAsync(alice, commit("commit"))
	<-slow.executed
	reader.readEpoch(alice)
	a.readEpoch(alice)
	close(reply)
	<-done
}

// A message is stored, but the reply is lost and the node retries.
func retryAfterSuccess(c *testCluster) {
	a := c.startWithoutActors("a")
	first := c.network.inject(writeDirect, fault{replyLost: true})
	retry := c.network.inject(writeDirect, fault{delay: first.executed})
	_, done := a.executeAsync(alice, conversation.Send{Ciphertext: []byte("message")})
	<-retry.executed
	<-done
}

// The reply to bob's commit is lost and the commit is delayed. Bob is removed, so
// the retry is refused. The commit arrives after bob has been added again.
func retryIsRefused(c *testCluster) {
	a := c.startWithoutActors("a")
	arrive, arriveRetry := make(chan struct{}), make(chan struct{})
	late := c.network.inject(writeDirect, fault{replyLost: true, delay: arrive})
	retry := c.network.inject(writeDirect, fault{delay: arriveRetry})
	_, done := a.executeAsync(bob, commit("late"))
	<-retry.sent
	a.execute(c.t.Context(), alice, conversation.Leave{Target: bob, Commit: []byte("remove bob")})
	close(arriveRetry)
	<-done
	a.execute(c.t.Context(), alice, conversation.AddMembers{DIDs: []string{bob}, Commit: []byte("add bob")})
	close(arrive)
	<-late.executed
	a.readEpoch(bob)
}
