package session

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"catbird/persistence"
	"catbird/test/fakestore"
)

// TestOwnershipModel checks sessions, claims and leases together, in virtual time. Nodes renew and end
// sessions, claim conversations, append messages and release claims. Meanwhile they crash and freeze,
// responses are lost, statements run late, and Redis loses its data. After each step, at most one node
// serves a conversation from memory, it shows the same state as the database, and fences only increase.
//
// The test uses this package's session and failure detector. The database is modeled below.
func TestOwnershipModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		seed := rapid.Uint64().Draw(t, "seed")
		for round := range uint64(20) {
			steps := newSteps(seed, round)
			if err := runSteps(steps); err != nil {
				short := minimize(steps)
				t.Fatalf("%v\nminimized to %d of %d steps: %s", runSteps(short), len(short), len(steps), actionNames(short))
			}
		}
	})
}

// The same seed gives the same run, so that failures can be reproduced.
func TestOwnershipModelIsReproducible(t *testing.T) {
	trace := func(seed uint64) string {
		m := newOwnershipModel()
		var b strings.Builder
		for _, s := range newSteps(seed, 0) {
			if err := m.do(s); err != nil {
				t.Fatal(err)
			}
			fmt.Fprintln(&b, s.action, m.now.Sub(m.began), *m.rows["x"], len(m.sessions), len(m.pending))
		}
		return b.String()
	}
	first, again := trace(7), trace(7)
	if first != again {
		t.Error("one seed gave two runs")
	}
	if first == trace(8) {
		t.Error("two seeds gave one run")
	}
}

// step is one event. Its random choices depend only on its own seed, so that other steps can be removed.
type step struct {
	action string
	seed   uint64
}

// actions are drawn with equal probability. rapid itself would prefer the first ones, and failures need many
// steps.
var actions = func() []string {
	all := []string{"release", "crash", "flush", "restore", "freeze"}
	for range 8 {
		all = append(all, "tick", "detect", "detect", "detect", "serve", "renew")
	}
	return append(all, "append", "append", "append", "append",
		"runDelayed", "runDelayed", "runDelayed", "runDelayed", "runDelayed", "runDelayed", "runDelayed", "runDelayed", "runDelayed")
}()

func newSteps(seed, round uint64) []step {
	random := rand.New(rand.NewPCG(seed, round))
	steps := make([]step, 600)
	for i := range steps {
		steps[i] = step{actions[random.IntN(len(actions))], random.Uint64()}
	}
	return steps
}

// runSteps runs the steps and returns the first violation.
func runSteps(steps []step) error {
	m := newOwnershipModel()
	for i, s := range steps {
		if err := m.do(s); err != nil {
			return fmt.Errorf("step %d, %s: %w", i, s.action, err)
		}
	}
	return nil
}

// minimize removes steps that are not necessary for the failure.
func minimize(steps []step) []step {
	for size := len(steps) / 2; size > 0; size /= 2 {
		for at := 0; at+size <= len(steps); {
			rest := slices.Concat(steps[:at], steps[at+size:])
			if runSteps(rest) != nil {
				steps = rest
			} else {
				at += size
			}
		}
	}
	return steps
}

func actionNames(steps []step) string {
	var b strings.Builder
	for _, s := range steps {
		b.WriteString(s.action + " ")
	}
	return b.String()
}

type sessionRow struct {
	counter int64
	ended   bool
}

type claimRow struct {
	session string
	fence   int64
	seq     int64
}

// loadedState is a conversation in the memory of a node.
type loadedState struct {
	session *Session
	fence   int64
	seq     int64
}

type node struct {
	name    string
	session *Session
	memory  map[string]loadedState
	// requestID identifies the newest claim, append or release. Responses to earlier ones are
	// ignored.
	requestID int
	detector  failureDetector
	frozen    bool // does nothing, and keeps its memory
}

// ownershipModel models the database, Redis and the nodes.
type ownershipModel struct {
	rand         *rand.Rand
	began, now   time.Time
	sessions     map[string]*sessionRow
	rows         map[string]*claimRow
	lease        *fakestore.Leases
	nodes        []*node
	sessionCount int
	pending      []func() error // delayed statements and responses

	claimed map[string]claimRow          // the newest claim in the row
	served  map[string]loadedState       // what was last served from memory
	entry   map[string]persistence.Owner // of the lease
}

const convo = "x"

func newOwnershipModel() *ownershipModel {
	m := &ownershipModel{
		began: time.Now(), sessions: map[string]*sessionRow{}, rows: map[string]*claimRow{convo: {}},
		nodes:   []*node{{name: "a"}, {name: "b"}},
		claimed: map[string]claimRow{}, served: map[string]loadedState{}, entry: map[string]persistence.Owner{},
	}
	m.now = m.began
	_ = m.flush()
	for _, n := range m.nodes {
		m.start(n)
	}
	return m
}

// do runs one step and returns a violation.
func (m *ownershipModel) do(s step) error {
	m.rand = rand.New(rand.NewPCG(s.seed, 0))
	err := map[string]func() error{
		"tick": m.tick, "renew": m.renew, "detect": m.detect, "serve": m.serve, "append": m.append, "release": m.release,
		"crash": m.crash, "runDelayed": m.runDelayed, "flush": m.flush, "restore": m.restore, "freeze": m.freeze,
	}[s.action]()
	return errors.Join(err, m.check())
}

// node returns a random node, nil if it is frozen.
func (m *ownershipModel) node() *node {
	if n := m.nodes[m.rand.IntN(len(m.nodes))]; !n.frozen {
		return n
	}
	return nil
}

func (m *ownershipModel) isEnded(session string) bool {
	s := m.sessions[session]
	return s == nil || s.ended
}

// check checks that only the node named in the row serves the conversation from memory, that it shows the
// state in the row, and that each owner has a higher fence than the one before.
func (m *ownershipModel) check() error {
	row, last := *m.rows[convo], m.claimed[convo]
	if row.fence < last.fence {
		return fmt.Errorf("the fence fell from %d to %d", last.fence, row.fence)
	}
	if row.session != "" {
		if row.session != last.session && row.fence == last.fence {
			return fmt.Errorf("%s and %s were given fence %d", last.session, row.session, row.fence)
		}
		m.claimed[convo] = row
	}
	serving := ""
	for _, n := range m.nodes {
		h, ok := n.memory[convo]
		if !ok || !h.session.Trusted(m.now) {
			continue
		}
		if serving != "" {
			return fmt.Errorf("served by %s and by %s", serving, n.name)
		}
		serving = n.name
		if err := m.checkServed(h, row); err != nil {
			return fmt.Errorf("served by %s: %w", n.name, err)
		}
	}
	return m.checkLease()
}

func (m *ownershipModel) checkServed(h loadedState, row claimRow) error {
	last, before := m.served[convo]
	m.served[convo] = h
	switch {
	case h.session.ID() != row.session:
		return fmt.Errorf("under %s, and claimed by %q", h.session.ID(), row.session)
	case h.fence > row.fence:
		return fmt.Errorf("with fence %d, but the row has fence %d", h.fence, row.fence)
	case h.seq != row.seq:
		return fmt.Errorf("with seq %d, but the row has seq %d", h.seq, row.seq)
	case before && (h.fence < last.fence || h.fence == last.fence && h.session != last.session):
		return fmt.Errorf("under %s with fence %d, after %s with %d", h.session.ID(), h.fence, last.session.ID(), last.fence)
	}
	return nil
}

// checkLease checks that the fence of the lease never decreases and never exceeds that of the claim.
func (m *ownershipModel) checkLease() error {
	e, _, _ := m.lease.Find(context.Background(), convo)
	last := m.entry[convo]
	m.entry[convo] = e
	if e.Session != "" && last.Session != "" && e.Fence < last.Fence {
		return fmt.Errorf("the fence of the lease fell from %d to %d", last.Fence, e.Fence)
	}
	if e.Fence > m.rows[convo].fence {
		return fmt.Errorf("the lease has fence %d, and the row %d", e.Fence, m.rows[convo].fence)
	}
	return nil
}

func (m *ownershipModel) tick() error {
	m.now = m.now.Add(time.Duration(1 + m.rand.Int64N(int64(ttl/2))))
	return nil
}

// start starts a node with a new session and nothing in memory.
func (m *ownershipModel) start(n *node) {
	m.sessionCount++
	n.session = &Session{id: fmt.Sprintf("%s%d", n.name, m.sessionCount)}
	n.memory = map[string]loadedState{}
	n.detector.seen = map[string]heartbeat{}
	m.sessions[n.session.id] = &sessionRow{}
	n.session.extend(m.now, time.Duration(trustShare*float64(ttl)))
}

// crash restarts a node. Its old session stays.
func (m *ownershipModel) crash() error {
	if n := m.node(); n != nil {
		m.start(n)
	}
	return nil
}

// freeze freezes a node, or resumes it.
func (m *ownershipModel) freeze() error {
	n := m.nodes[m.rand.IntN(len(m.nodes))]
	n.frozen = !n.frozen
	return nil
}

// run runs a statement and passes its response on. Both may be lost or delayed until any later step.
func (m *ownershipModel) run(statement, reply func() error) error {
	outcomes := []string{"ok", "ok", "ok", "ok", "response delayed", "response lost", "request delayed", "request lost"}
	switch outcomes[m.rand.IntN(len(outcomes))] {
	case "ok":
		return errors.Join(statement(), reply())
	case "response delayed":
		m.pending = append(m.pending, reply)
		return statement()
	case "response lost":
		return statement()
	case "request delayed": // its sender does not wait for it
		m.pending = append(m.pending, statement)
	}
	return nil
}

func noReply() error { return nil }

func (m *ownershipModel) runDelayed() error {
	if len(m.pending) == 0 {
		return nil
	}
	i := m.rand.IntN(len(m.pending))
	if newest := len(m.pending) - 1; m.rand.IntN(4) > 0 { // recent ones do more harm
		i = max(newest-m.rand.IntN(3), 0)
	}
	f := m.pending[i]
	m.pending = append(m.pending[:i:i], m.pending[i+1:]...)
	return f()
}

// renew renews a session, in the database and in Redis. Trust counts from the request.
func (m *ownershipModel) renew() error {
	n := m.node()
	if n == nil {
		return nil
	}
	s, sent, ended := n.session, m.now, false
	return m.run(func() error {
		if ended = m.isEnded(s.id); !ended {
			m.sessions[s.id].counter++
		}
		return nil
	}, func() error {
		switch {
		case n.session != s: // the node has restarted
			return nil
		case ended:
			s.end()
			m.start(n)
			return nil
		}
		s.extend(sent, time.Duration(trustShare*float64(ttl)))
		return m.lease.RenewSession(context.Background(), s.id, n.name, "", ttl)
	})
}

// detect ends the sessions that were not renewed for their TTL, unless they are renewed in the meantime.
func (m *ownershipModel) detect() error {
	n := m.node()
	if n == nil {
		return nil
	}
	var live []persistence.Session
	for id, s := range m.sessions {
		if !s.ended {
			live = append(live, persistence.Session{ID: id, Counter: s.counter, TTL: ttl})
		}
	}
	slices.SortFunc(live, func(a, b persistence.Session) int { return strings.Compare(a.ID, b.ID) })
	stalled, _ := n.detector.observe(m.now, m.now, live, n.session.id)
	var errs []error
	for _, s := range stalled {
		errs = append(errs, m.run(func() error {
			if row := m.sessions[s.ID]; row.counter == s.Counter {
				row.ended = true
			}
			return nil
		}, noReply))
	}
	return errors.Join(errs...)
}

// serve takes the lease of a conversation, and then claims it. If another node has the lease, it usually stops
// there, and sometimes claims anyway.
func (m *ownershipModel) serve() error {
	n := m.node()
	if n == nil {
		return nil
	}
	free, err := m.acquireLease(n)
	if err != nil || !free && m.rand.IntN(4) > 0 {
		return err
	}
	delete(n.memory, convo) // loading drops what was in memory
	n.requestID++
	s, requestID, got := n.session, n.requestID, claimRow{}
	return m.run(func() error {
		row := m.rows[convo]
		if m.isEnded(s.id) || row.session != "" && row.session != s.id && !m.isEnded(row.session) {
			return nil
		}
		row.session, row.fence = s.id, row.fence+1
		got = *row
		return nil
	}, func() error {
		if got.fence == 0 || n.session != s || n.requestID != requestID {
			return nil
		}
		n.memory[convo] = loadedState{s, got.fence, got.seq}
		return m.setFence(n)
	})
}

// acquireLease takes the lease and reports whether no live session of another node has it.
func (m *ownershipModel) acquireLease(n *node) (free bool, err error) {
	ctx, mine := context.Background(), persistence.Owner{Session: n.session.id, Node: n.name}
	before, live, _ := m.lease.Find(ctx, convo)
	current, _ := m.lease.Acquire(ctx, []string{convo}, mine, "")
	if current[0].Session != mine.Session && !live {
		current, _ = m.lease.Acquire(ctx, []string{convo}, mine, current[0].Session)
	}
	acquired := current[0].Session == mine.Session
	if acquired && live && before.Session != mine.Session {
		return false, fmt.Errorf("%s took the lease from %s, which is alive", mine.Session, before.Session)
	}
	if !acquired && !live {
		return false, fmt.Errorf("%s could not acquire the lease of %s, which has expired", mine.Session, before.Session)
	}
	return acquired, nil
}

// setFence writes the fence of the claim into the lease.
func (m *ownershipModel) setFence(n *node) error {
	h := n.memory[convo]
	err := m.lease.SetFences(context.Background(), persistence.Owner{Session: h.session.id, Node: n.name}, []persistence.Claim{{Convo: convo, Fence: h.fence}})
	if e, _, _ := m.lease.Find(context.Background(), convo); err == nil && e.Fence < h.fence {
		return fmt.Errorf("the lease has fence %d after %d", e.Fence, h.fence)
	}
	return err
}

// append stores a message. Until the response arrives, the node does not serve the conversation. The database
// stores the message only if session, fence and sequence number are unchanged.
func (m *ownershipModel) append() error {
	n := m.node()
	if n == nil {
		return nil
	}
	h, ok := n.memory[convo]
	if !ok || !h.session.Trusted(m.now) {
		return nil
	}
	delete(n.memory, convo)
	n.requestID++
	requestID, stored := n.requestID, false
	return m.run(func() error {
		if row := m.rows[convo]; row.session == h.session.id && row.fence == h.fence && row.seq == h.seq {
			row.seq++
			stored = true
		}
		return nil
	}, func() error {
		if stored && n.session == h.session && n.requestID == requestID {
			n.memory[convo] = loadedState{h.session, h.fence, h.seq + 1}
		}
		return nil
	})
}

// release drops a conversation from memory, then releases the claim, then the lease, each only if it still
// belongs to the session.
func (m *ownershipModel) release() error {
	n := m.node()
	if n == nil {
		return nil
	}
	h, ok := n.memory[convo]
	if !ok {
		return nil
	}
	delete(n.memory, convo)
	n.requestID++
	return errors.Join(m.run(func() error {
		if row := m.rows[convo]; row.session == h.session.id && row.fence == h.fence {
			row.session = ""
		}
		return nil
	}, noReply), m.run(func() error {
		before, _, _ := m.lease.Find(context.Background(), convo)
		err := m.lease.Release(context.Background(), h.session.id, []string{convo})
		if after, _, _ := m.lease.Find(context.Background(), convo); before.Session != h.session.id && after != before {
			return fmt.Errorf("%s released the lease of %s", h.session.id, before.Session)
		}
		return err
	}, noReply))
}

// restore writes the lease of a conversation in memory again, as after an outage of Redis, even if another node
// owns the conversation by now.
func (m *ownershipModel) restore() error {
	n := m.node()
	if n == nil {
		return nil
	}
	if _, ok := n.memory[convo]; !ok {
		return nil
	}
	return m.setFence(n)
}

// flush deletes all data in Redis.
func (m *ownershipModel) flush() error {
	m.lease = fakestore.NewLeases()
	m.lease.Now = func() time.Time { return m.now }
	m.entry = map[string]persistence.Owner{}
	return nil
}
