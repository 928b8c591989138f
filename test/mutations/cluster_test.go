package mutations

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"catbird/actor"
	"catbird/cluster/dispatch"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/linearizability"
)

// testCluster is a set of nodes that share a database and have no other contact,
// and a recording of what their clients see of one conversation.
type testCluster struct {
	t        testing.TB
	db       database
	mutated  *mutatedDatabase
	network  *network
	convo    string
	recorder *linearizability.Recorder
	nodes    []*node
}

func newCluster(t testing.TB, db database, m mutation) *testCluster {
	mutated := &mutatedDatabase{store: db.store, mutation: m, claims: map[string]claim{}}
	c := &testCluster{
		t: t, db: db, mutated: mutated, convo: db.create(t),
		network: &network{store: mutated, faults: map[operation][]*fault{}},
	}
	var now atomic.Int64 // a logical clock: the checker needs only the order
	c.recorder = linearizability.NewRecorder(linearizability.RecorderConfig{Clock: func() time.Duration { return time.Duration(now.Add(1)) }})
	c.recorder.Start(linearizability.Convo{ID: c.convo, Creator: alice, Members: []string{alice, bob}})
	return c
}

// node is one server, with its dispatcher and its actors.
type node struct {
	cluster    *testCluster
	name       string
	sessions   actor.Sessions
	dispatcher *dispatch.Dispatcher
	registry   *actor.Registry
}

// start starts a node that serves conversations with or without actors.
func (c *testCluster) start(name string, sessions actor.Sessions, actors bool) *node {
	n := &node{cluster: c, name: name, sessions: sessions}
	db := &mutatedNode{store: c.network, mutation: c.mutated.mutation, appending: map[string]int64{}}
	logger := slog.New(slog.DiscardHandler)
	n.dispatcher = dispatch.New(dispatch.Config{
		Store: db, Policy: conversation.DefaultPolicy(), Logger: logger, Session: n.session,
		Flags: dispatch.Flags{ActorSystem: actors, RolloutPercent: 100},
	})
	n.registry = actor.NewRegistry(actor.Config{
		Store: db, Sessions: mutatedSessions{sessions, c.mutated.mutation}, Logger: logger, UsesActor: n.dispatcher.UsesActor,
	})
	n.dispatcher.SetActors(n.registry)
	c.nodes = append(c.nodes, n)
	return n
}

// stop stops all nodes and waits for the statements that are still in progress.
func (c *testCluster) stop() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, n := range c.nodes {
		if err := n.registry.Stop(ctx); err != nil {
			c.t.Errorf("stopping %s: %v", n.name, err)
		}
	}
	c.network.lost.Wait()
}

// session returns the id of the node's session, "" while it has none.
func (n *node) session() string {
	if s := n.sessions.Current(); s != nil {
		return s.ID()
	}
	return ""
}

// manualSessions are the sessions of a node that the test starts and expires explicitly.
type manualSessions struct {
	cluster *testCluster
	node    string
	current atomic.Pointer[manualSession]
}

type manualSession struct {
	id      string
	expired atomic.Bool
}

func (s *manualSession) ID() string             { return s.id }
func (s *manualSession) Trusted(time.Time) bool { return !s.expired.Load() }

func (s *manualSessions) Current() actor.Session { return s.current.Load() }

// begin starts a new session.
func (s *manualSessions) begin() {
	next := &manualSession{id: newID()}
	if err := s.cluster.db.StartSession(s.cluster.t.Context(), persistence.Session{ID: next.id, Node: s.node, TTL: time.Minute}); err != nil {
		s.cluster.t.Fatal(err)
	}
	s.current.Store(next)
}

// expire ends the session on the node and in the database.
func (s *manualSessions) expire() {
	current := s.current.Load()
	current.expired.Store(true)
	if err := s.cluster.db.EndSession(s.cluster.t.Context(), current.id); err != nil {
		s.cluster.t.Fatal(err)
	}
}

// startWithActors starts a node that serves conversations from memory.
func (c *testCluster) startWithActors(name string) (*node, *manualSessions) {
	s := &manualSessions{cluster: c, node: name}
	s.begin()
	return c.start(name, s, true), s
}

// startWithoutActors starts a node that only reads from and writes to the database.
func (c *testCluster) startWithoutActors(name string) *node {
	s := &manualSessions{cluster: c, node: name}
	s.begin()
	return c.start(name, s, false)
}

// readEpoch requests the epoch from a node.
func (n *node) readEpoch(caller string) {
	c := n.cluster
	p := c.recorder.Invoke(linearizability.Op{Node: n.name, Convo: c.convo, Caller: caller, Kind: linearizability.GetEpoch})
	epoch, err := n.dispatcher.Epoch(c.t.Context(), c.convo, caller)
	p.Return(output(conversation.Result{Epoch: epoch}, err))
	c.recordOwners()
}

// execute sends a command to a node and waits for the response.
func (n *node) execute(ctx context.Context, caller string, cmd conversation.Command) {
	c := n.cluster
	op := linearizability.Op{Node: n.name, Convo: c.convo, Caller: caller}
	op.Kind, op.Input = input(cmd)
	p := c.recorder.Invoke(op)
	res, err := n.dispatcher.Execute(ctx, &conversation.Request{
		ID: newID(), Convo: c.convo, Caller: caller, Command: cmd, Digest: conversation.DigestOf(cmd),
	})
	p.Return(output(res, err))
	c.recordOwners()
}

// executeAsync sends a command to a node. The caller must wait until done is
// closed; cancel ends the request before there is a response.
func (n *node) executeAsync(caller string, cmd conversation.Command) (cancel context.CancelFunc, done <-chan struct{}) {
	ctx, cancel := context.WithCancel(n.cluster.t.Context())
	responded := make(chan struct{})
	go func() {
		defer close(responded)
		defer cancel()
		n.execute(ctx, caller, cmd)
	}()
	return cancel, responded
}

func input(cmd conversation.Command) (linearizability.Kind, linearizability.Input) {
	switch cmd := cmd.(type) {
	case conversation.Send:
		return linearizability.SendMessage, linearizability.Input{Epoch: &cmd.Epoch, Payload: string(cmd.Ciphertext)}
	case conversation.Commit:
		return linearizability.Commit, linearizability.Input{Payload: string(cmd.Commit)}
	case conversation.AddMembers:
		return linearizability.AddMembers, linearizability.Input{DIDs: cmd.DIDs, Payload: string(cmd.Commit)}
	case conversation.Leave:
		return linearizability.LeaveConvo, linearizability.Input{DIDs: []string{cmd.Target}, Payload: string(cmd.Commit)}
	}
	panic("unsupported command")
}

func output(res conversation.Result, err error) linearizability.Output {
	var refusal *conversation.Error
	switch {
	case err == nil:
		return linearizability.Output{Outcome: linearizability.Succeeded, Epoch: res.Epoch, Seq: res.Seq}
	case errors.As(err, &refusal):
		return linearizability.Refusal(refusal.Code, refusal.Current)
	}
	return linearizability.Lost()
}

// recordOwners records which nodes would serve the conversation from memory now.
func (c *testCluster) recordOwners() {
	for _, n := range c.nodes {
		before := c.recorder.Now()
		actors, _ := n.registry.List(1, "")
		after := c.recorder.Now()
		for _, a := range actors {
			if a.Trusted {
				c.recorder.Serving(linearizability.OwnershipInterval{Convo: a.Convo, Node: n.name, Fence: a.Fence, From: after, To: before})
			}
		}
	}
}

// check runs the checker on everything that was recorded and on the final log.
func (c *testCluster) check(t testing.TB) linearizability.Report {
	t.Helper()
	rows := c.db.log(t, c.convo)
	p := c.recorder.Invoke(linearizability.Op{Convo: c.convo, Kind: linearizability.ReadLog, Node: "database"})
	p.Return(linearizability.Output{Outcome: linearizability.Succeeded, Seq: int64(len(rows)), Rows: rows})
	if err := c.recorder.Close(); err != nil {
		t.Fatal(err)
	}
	report, err := linearizability.Check(t.Context(), c.recorder.History(), linearizability.CheckConfig{})
	if err != nil {
		t.Fatal(err)
	}
	return report
}
