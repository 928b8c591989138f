package dispatch_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/cluster/dispatch"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
	"catbird/test/linearizability"
)

// Responses of a conversation are linearizable, whatever fails: nodes with and
// without actors lose sessions, connections and responses, flags and owners change, and
// statements are executed long after their callers have given up. Package linearizability
// checks every history together with the final log, and that at most one node at a time
// answers from memory.

const (
	clients       = 8
	opsPerClient  = 80
	historyConvos = 2
)

var users = []string{alice, bob, carol, "did:plc:dave"}

func TestHistoriesAreLinearizable(t *testing.T) {
	answered, histories := 0, 100
	if testing.Short() {
		histories = 24 // each combination of flags and network twice
	}
	for seed := range uint64(histories) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			var got linearizability.History
			synctest.Test(t, func(t *testing.T) { got = newSimulation(t, seed).run() })
			answered += checkHistory(t, got) // outside of the bubble, because it takes real time
		})
	}
	if all := histories * clients * opsPerClient; answered < all/2 {
		t.Errorf("only %d of %d requests were answered", answered, all)
	}
}

// simulation is one run with random requests and faults.
type simulation struct {
	t     *testing.T
	tc    *testCluster
	nodes []*node
	seed  uint64
	clock atomic.Int64 // advances with every reading, unlike the clock of the bubble
	rec   *linearizability.Recorder
	stop  chan struct{}

	mu       sync.Mutex // guards the fields below
	rnd      *rand.Rand
	outage   bool   // the database is unreachable
	expiring string // the session whose renewals fail
}

func newSimulation(t *testing.T, seed uint64) *simulation {
	sim := &simulation{t: t, tc: newCluster(t), seed: seed, stop: make(chan struct{}), rnd: rand.New(rand.NewPCG(seed, 0))}
	sim.rec = linearizability.NewRecorder(linearizability.RecorderConfig{Clock: func() time.Duration { return time.Duration(sim.clock.Add(1)) }})
	for i := range historyConvos {
		sim.tc.store.Seed(convoID(i), alice, bob)
		sim.rec.Start(linearizability.Convo{ID: convoID(i), Creator: alice, Members: []string{alice, bob}})
	}
	half := dispatch.Flags{ActorSystem: true, RolloutPercent: 50}
	for i, f := range []dispatch.Flags{actorsOn, []dispatch.Flags{actorsOn, actorsOff, half}[seed%3]} {
		// In some runs the nodes cannot call each other.
		sim.nodes = append(sim.nodes, sim.tc.startNode(string(rune('a'+i)), nodeOptions{flags: f, noNetwork: seed%4 == 3, quiet: true}))
	}
	return sim
}

// run starts clients and faults, and returns the history.
func (sim *simulation) run() linearizability.History {
	sim.tc.store.SetFaults(sim.fault)
	var injector sync.WaitGroup
	injector.Go(sim.injectFailures)
	var wg sync.WaitGroup
	for c := range clients {
		wg.Go(func() { sim.client(c) })
	}
	wg.Wait()
	close(sim.stop)
	injector.Wait()
	sim.tc.store.SetFaults(nil)
	for _, n := range sim.nodes {
		n.stop()
	}
	sim.tc.wg.Wait()
	sim.tc.store.Wait() // for delayed statements
	for i := range historyConvos {
		if err := sim.tc.store.Check(convoID(i)); err != nil {
			sim.t.Error(err)
		}
		sim.readLog(convoID(i))
	}
	if err := sim.rec.Close(); err != nil {
		sim.t.Error(err)
	}
	return sim.rec.History()
}

// readLog records the final log of a conversation.
func (sim *simulation) readLog(convo string) {
	p := sim.rec.Invoke(linearizability.Op{Convo: convo, Client: clients, Kind: linearizability.ReadLog})
	var rows []linearizability.Row
	for _, r := range sim.tc.store.Log(convo) {
		rows = append(rows, linearizability.Row{ID: r.ID, Kind: r.Kind, Sender: r.Sender, Epoch: r.Epoch, Seq: r.Seq, Payload: string(r.Ciphertext)})
	}
	p.Return(linearizability.Output{Outcome: linearizability.Succeeded, Seq: int64(len(rows)), Rows: rows})
}

// client sends one request after another to random nodes.
func (sim *simulation) client(id int) {
	rnd := rand.New(rand.NewPCG(sim.seed, uint64(id+1)))
	var epoch [historyConvos]int64 // the highest that the client has seen
	for range opsPerClient {
		i := rnd.IntN(historyConvos)
		op := linearizability.Op{Client: id, Convo: convoID(i), Caller: users[[]int{0, 0, 0, 0, 1, 1, 2, 3}[rnd.IntN(8)]]}
		out := sim.try(rnd, op, randomCommand(rnd, epoch[i]))
		epoch[i] = max(epoch[i], out.Epoch)
		sim.recordOwners()
		<-time.After(time.Duration(rnd.IntN(100)) * time.Millisecond)
	}
}

// randomCommand returns a change with unique content, or nil for getEpoch.
func randomCommand(rnd *rand.Rand, epoch int64) conversation.Command {
	member, bytes := users[rnd.IntN(len(users))], []byte(newID())
	switch rnd.IntN(20) {
	case 0, 1:
		return conversation.AddMembers{DIDs: []string{member}, Commit: bytes}
	case 2:
		return conversation.Leave{Target: member, Commit: bytes}
	case 3, 4, 5:
		return conversation.Commit{Commit: bytes}
	case 6, 7, 8, 9:
		return conversation.Send{Epoch: epoch + int64(rnd.IntN(12)/11), Ciphertext: bytes}
	default:
		return nil
	}
}

func (sim *simulation) try(rnd *rand.Rand, op linearizability.Op, c conversation.Command) linearizability.Output {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(50+rnd.IntN(8000))*time.Millisecond)
	defer cancel()
	n := sim.nodes[rnd.IntN(len(sim.nodes))]
	op.Node = n.name
	op.Kind, op.Input = operation(c)
	var res conversation.Result
	var err error
	if c == nil {
		p := sim.rec.Invoke(op)
		res.Epoch, err = n.dispatcher.Epoch(ctx, op.Convo, op.Caller)
		return sim.record(p, res, err)
	}
	r := request(op.Convo, op.Caller, c)
	if rnd.IntN(3) == 0 {
		r.Key = newID()
		op.Input.Key = r.Key
	}
	p := sim.rec.Invoke(op)
	res, err = n.dispatcher.Execute(ctx, r)
	return sim.record(p, res, err)
}

func operation(c conversation.Command) (linearizability.Kind, linearizability.Input) {
	switch c := c.(type) {
	case conversation.Send:
		return linearizability.SendMessage, linearizability.Input{Epoch: &c.Epoch, Payload: string(c.Ciphertext)}
	case conversation.Commit:
		return linearizability.Commit, linearizability.Input{Payload: string(c.Commit)}
	case conversation.AddMembers:
		return linearizability.AddMembers, linearizability.Input{DIDs: c.DIDs, Payload: string(c.Commit)}
	case conversation.Leave:
		return linearizability.LeaveConvo, linearizability.Input{DIDs: []string{c.Target}, Payload: string(c.Commit)}
	}
	return linearizability.GetEpoch, linearizability.Input{}
}

// record records a response.
func (sim *simulation) record(p *linearizability.Pending, res conversation.Result, err error) linearizability.Output {
	out := linearizability.Output{Outcome: linearizability.Succeeded, Epoch: res.Epoch, Seq: res.Seq}
	var e *conversation.Error
	switch {
	case err == nil:
	case errors.As(err, &e):
		out = linearizability.Refusal(e.Code, e.Current)
		if !expectedRefusals[e.Code] {
			sim.t.Errorf("unexpected error %v", err)
		}
	default: // the deadline passed before anything was stored
		out = linearizability.Refusal(conversation.Unavailable, 0)
	}
	p.Return(out)
	return out
}

// expectedRefusals are the refusals that clients may get in a run.
var expectedRefusals = map[conversation.Code]bool{
	conversation.NotMember: true, conversation.AlreadyMember: true, conversation.TargetNotMember: true, conversation.NotAuthorized: true,
	conversation.EpochMismatch: true, conversation.OutcomeUnknown: true,
	conversation.Unavailable: true, conversation.MailboxFull: true, conversation.Overloaded: true,
}

// recordOwners records which nodes would answer from memory.
func (sim *simulation) recordOwners() {
	for _, n := range sim.nodes {
		before := sim.rec.Now()
		page, _ := n.reg.List(historyConvos, "")
		after := sim.rec.Now()
		for _, i := range page {
			if i.Trusted {
				sim.rec.Serving(linearizability.OwnershipInterval{Convo: i.Convo, Node: n.name, Fence: i.Fence, From: after, To: before})
			}
		}
	}
}

// fault returns a random fault for a statement.
func (sim *simulation) fault(c fakestore.Call) fakestore.Fault {
	sim.mu.Lock()
	defer sim.mu.Unlock()
	if sim.outage || (c.Op == fakestore.RenewSession && c.Session == sim.expiring) {
		return fakestore.Fault{Kind: fakestore.Refused}
	}
	ms := func(n int) time.Duration { return time.Duration(sim.rnd.IntN(n)) * time.Millisecond }
	f := fakestore.Fault{Before: ms(10), After: ms(10)}
	if sim.rnd.IntN(4) == 0 { // long enough for others to see the effect before the response
		f.After = ms(300)
	}
	switch sim.rnd.IntN(60) {
	case 0:
		f.Kind = fakestore.ReplyLost
	case 1:
		f.Kind = fakestore.RequestLost
	case 2:
		f.Kind, f.Before = fakestore.RunsLater, ms(10_000)
	case 3:
		f.Before = ms(8000) // longer than the timeout
	case 4:
		f.Kind, f.Err = fakestore.Refused, persistence.ErrUnavailable
	case 5:
		if c.Op == fakestore.Append || c.Op == fakestore.Peek || c.Op == fakestore.Claim || c.Op == fakestore.Lookup {
			f.Kind = fakestore.PanicsAfter
		}
	}
	return f
}

// injectFailures causes one failure after another until the clients are done.
func (sim *simulation) injectFailures() {
	for {
		sim.mu.Lock()
		kind, pause := sim.rnd.IntN(7), time.Duration(sim.rnd.IntN(1500))*time.Millisecond
		n, other := sim.nodes[sim.rnd.IntN(len(sim.nodes))], sim.nodes[sim.rnd.IntN(len(sim.nodes))]
		id, l, flag := convoID(sim.rnd.IntN(historyConvos)), link(sim.rnd.IntN(5)), sim.rnd.IntN(3)
		sim.mu.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		switch kind {
		case 0: // a short outage
			sim.set(func() { sim.outage = true })
			sim.wait(pause)
			sim.set(func() { sim.outage = false })
		case 1: // a node cannot renew its session until it has ended
			if s := n.sessions.Current(); s != nil {
				sim.set(func() { sim.expiring = s.ID() })
				sim.wait(ttl + 2*time.Second)
				sim.set(func() { sim.expiring = "" })
			}
		case 2:
			_ = n.reg.ReleaseClaim(ctx, id)
		case 3:
			_ = n.dispatcher.SetFlags(ctx, []dispatch.Flags{actorsOn, actorsOff, {ActorSystem: true, RolloutPercent: 50}}[flag])
		case 4:
			sim.tc.setOwner(id, other.name)
		case 5:
			sim.tc.setLink(n.name, other.name, l)
		case 6:
			sim.tc.setLink(n.name, other.name, linkUp)
		}
		cancel()
		if !sim.wait(pause) {
			return
		}
	}
}

func (sim *simulation) set(f func()) {
	sim.mu.Lock()
	defer sim.mu.Unlock()
	f()
}

// wait returns false if the run has ended.
func (sim *simulation) wait(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-sim.stop:
		return false
	}
}

// checkHistory returns how many requests had a known outcome.
func checkHistory(t *testing.T, h linearizability.History) (answered int) {
	r, err := linearizability.Check(t.Context(), h, linearizability.CheckConfig{PerConvo: 20 * time.Second, Dir: t.ArtifactDir()})
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range r.Violations {
		t.Error(v)
	}
	for _, one := range r.Results {
		if one.Status == linearizability.Undecided {
			t.Errorf("conversation %s: too many concurrent operations to check", one.Convo)
		}
		answered += one.Ops
	}
	return answered
}
