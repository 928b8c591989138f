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
			synctest.Test(t, func(t *testing.T) { got = newRun(t, seed).run() })
			answered += check(t, got) // outside of the bubble, since it takes real time
		})
	}
	if all := histories * clients * opsPerClient; answered < all/2 {
		t.Errorf("only %d of %d requests were answered", answered, all)
	}
}

// run is one run with random requests and faults.
type run struct {
	t     *testing.T
	w     *testCluster
	nodes []*node
	seed  uint64
	clock atomic.Int64 // advances with every reading, unlike the clock of the bubble
	rec   *linearizability.Recorder
	stop  chan struct{}

	mu       sync.Mutex // guards the fields below
	rnd      *rand.Rand
	out      bool   // the database is unreachable
	expiring string // the session whose renewals fail
}

func newRun(t *testing.T, seed uint64) *run {
	h := &run{t: t, w: newCluster(t), seed: seed, stop: make(chan struct{}), rnd: rand.New(rand.NewPCG(seed, 0))}
	h.rec = linearizability.NewRecorder(linearizability.RecorderConfig{Clock: func() time.Duration { return time.Duration(h.clock.Add(1)) }})
	for i := range historyConvos {
		h.w.store.Seed(convoID(i), alice, bob)
		h.rec.Start(linearizability.Convo{ID: convoID(i), Creator: alice, Members: []string{alice, bob}})
	}
	half := dispatch.Flags{ActorSystem: true, RolloutPercent: 50}
	for i, f := range []dispatch.Flags{on, []dispatch.Flags{on, off, half}[seed%3]} {
		// In some runs the nodes cannot call each other.
		h.nodes = append(h.nodes, h.w.node(string(rune('a'+i)), setup{flags: f, noNetwork: seed%4 == 3, quiet: true}))
	}
	return h
}

// run starts clients and faults, and returns the history.
func (h *run) run() linearizability.History {
	h.w.store.SetFaults(h.fault)
	var troubled sync.WaitGroup
	troubled.Go(h.injectFailures)
	var wg sync.WaitGroup
	for c := range clients {
		wg.Go(func() { h.client(c) })
	}
	wg.Wait()
	close(h.stop)
	troubled.Wait()
	h.w.store.SetFaults(nil)
	for _, n := range h.nodes {
		n.stop()
	}
	h.w.wg.Wait()
	h.w.store.Wait() // for delayed statements
	for i := range historyConvos {
		if err := h.w.store.Check(convoID(i)); err != nil {
			h.t.Error(err)
		}
		h.readLog(convoID(i))
	}
	if err := h.rec.Close(); err != nil {
		h.t.Error(err)
	}
	return h.rec.History()
}

// readLog records the final log of a conversation.
func (h *run) readLog(convo string) {
	p := h.rec.Invoke(linearizability.Op{Convo: convo, Client: clients, Kind: linearizability.ReadLog})
	var rows []linearizability.Row
	for _, r := range h.w.store.Log(convo) {
		rows = append(rows, linearizability.Row{ID: r.ID, Kind: r.Kind, Sender: r.Sender, Epoch: r.Epoch, Seq: r.Seq, Payload: string(r.Ciphertext)})
	}
	p.Return(linearizability.Output{Outcome: linearizability.Succeeded, Seq: int64(len(rows)), Rows: rows})
}

// client sends one request after another to random nodes.
func (h *run) client(id int) {
	rnd := rand.New(rand.NewPCG(h.seed, uint64(id+1)))
	var epoch [historyConvos]int64 // the highest that the client has seen
	for range opsPerClient {
		i := rnd.IntN(historyConvos)
		op := linearizability.Op{Client: id, Convo: convoID(i), Caller: users[[]int{0, 0, 0, 0, 1, 1, 2, 3}[rnd.IntN(8)]]}
		out := h.try(rnd, op, randomCommand(rnd, epoch[i]))
		epoch[i] = max(epoch[i], out.Epoch)
		h.recordOwners()
		<-time.After(time.Duration(rnd.IntN(100)) * time.Millisecond)
	}
}

// randomCommand returns a change with unique content, or nil for getEpoch.
func randomCommand(rnd *rand.Rand, epoch int64) conversation.Command {
	who, bytes := users[rnd.IntN(len(users))], []byte(newID())
	switch rnd.IntN(20) {
	case 0, 1:
		return conversation.AddMembers{DIDs: []string{who}, Commit: bytes}
	case 2:
		return conversation.Leave{Target: who, Commit: bytes}
	case 3, 4, 5:
		return conversation.Commit{Commit: bytes}
	case 6, 7, 8, 9:
		return conversation.Send{Epoch: epoch + int64(rnd.IntN(12)/11), Ciphertext: bytes}
	default:
		return nil
	}
}

func (h *run) try(rnd *rand.Rand, op linearizability.Op, c conversation.Command) linearizability.Output {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(50+rnd.IntN(8000))*time.Millisecond)
	defer cancel()
	n := h.nodes[rnd.IntN(len(h.nodes))]
	op.Node = n.name
	op.Kind, op.Input = operation(c)
	var res conversation.Result
	var err error
	if c == nil {
		p := h.rec.Invoke(op)
		res.Epoch, err = n.dispatcher.Epoch(ctx, op.Convo, op.Caller)
		return h.record(p, res, err)
	}
	r := request(op.Convo, op.Caller, c)
	if rnd.IntN(3) == 0 {
		r.Key = newID()
		op.Input.Key = r.Key
	}
	p := h.rec.Invoke(op)
	res, err = n.dispatcher.Execute(ctx, r)
	return h.record(p, res, err)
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
func (h *run) record(p *linearizability.Pending, res conversation.Result, err error) linearizability.Output {
	out := linearizability.Output{Outcome: linearizability.Succeeded, Epoch: res.Epoch, Seq: res.Seq}
	var e *conversation.Error
	switch {
	case err == nil:
	case errors.As(err, &e):
		out = linearizability.Refusal(e.Code, e.Current)
		if !expected[e.Code] {
			h.t.Errorf("unexpected error %v", err)
		}
	default: // the deadline ended before anything was stored
		out = linearizability.Refusal(conversation.Unavailable, 0)
	}
	p.Return(out)
	return out
}

// expected are the refusals that clients may get in a run.
var expected = map[conversation.Code]bool{
	conversation.NotMember: true, conversation.AlreadyMember: true, conversation.TargetNotMember: true, conversation.NotAuthorized: true,
	conversation.EpochMismatch: true, conversation.OutcomeUnknown: true,
	conversation.Unavailable: true, conversation.MailboxFull: true, conversation.Overloaded: true,
}

// look records which nodes would answer from memory.
func (h *run) recordOwners() {
	for _, n := range h.nodes {
		before := h.rec.Now()
		page, _ := n.reg.List(historyConvos, "")
		after := h.rec.Now()
		for _, i := range page {
			if i.Trusted {
				h.rec.Serving(linearizability.OwnershipInterval{Convo: i.Convo, Node: n.name, Fence: i.Fence, From: after, To: before})
			}
		}
	}
}

// fault returns a random fault for a statement.
func (h *run) fault(c fakestore.Call) fakestore.Fault {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.out || (c.Op == fakestore.RenewSession && c.Session == h.expiring) {
		return fakestore.Fault{Kind: fakestore.Refused}
	}
	ms := func(n int) time.Duration { return time.Duration(h.rnd.IntN(n)) * time.Millisecond }
	f := fakestore.Fault{Before: ms(10), After: ms(10)}
	if h.rnd.IntN(4) == 0 { // long enough for others to see the effect before the response
		f.After = ms(300)
	}
	switch h.rnd.IntN(60) {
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
		if c.Op == fakestore.Append || c.Op == fakestore.Claim || c.Op == fakestore.Lookup {
			f.Kind = fakestore.PanicsAfter
		}
	}
	return f
}

// trouble causes one failure after another until the clients are done.
func (h *run) injectFailures() {
	for {
		h.mu.Lock()
		kind, pause := h.rnd.IntN(7), time.Duration(h.rnd.IntN(1500))*time.Millisecond
		n, other := h.nodes[h.rnd.IntN(len(h.nodes))], h.nodes[h.rnd.IntN(len(h.nodes))]
		id, l, flag := convoID(h.rnd.IntN(historyConvos)), link(h.rnd.IntN(5)), h.rnd.IntN(3)
		h.mu.Unlock()
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		switch kind {
		case 0: // a short outage
			h.set(func() { h.out = true })
			h.wait(pause)
			h.set(func() { h.out = false })
		case 1: // a node cannot renew its session until it has ended
			if s := n.sessions.Current(); s != nil {
				h.set(func() { h.expiring = s.ID() })
				h.wait(ttl + 2*time.Second)
				h.set(func() { h.expiring = "" })
			}
		case 2:
			_ = n.reg.ReleaseClaim(ctx, id)
		case 3:
			_ = n.dispatcher.SetFlags(ctx, []dispatch.Flags{on, off, {ActorSystem: true, RolloutPercent: 50}}[flag])
		case 4:
			h.w.setOwner(id, other.name)
		case 5:
			h.w.link(n.name, other.name, l)
		case 6:
			h.w.link(n.name, other.name, up)
		}
		cancel()
		if !h.wait(pause) {
			return
		}
	}
}

func (h *run) set(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

// wait returns false if the run has ended.
func (h *run) wait(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-h.stop:
		return false
	}
}

// check returns how many requests had a known outcome.
func check(t *testing.T, h linearizability.History) (answered int) {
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
