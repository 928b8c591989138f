package redis

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2"
	"pgregory.net/rapid"

	"catbird/persistence"
)

// TestLeasesModel runs nodes that crash, requests that arrive after their node is gone, and replies
// that are lost, in virtual time. After each step it compares the data of the server with a model
// and checks two guarantees: the fence of an entry never decreases, and no node acquires a
// conversation of a live session.
func TestLeasesModel(t *testing.T) {
	t.Parallel()
	server := miniredis.RunT(t)
	leases := NewLeases(LeasesConfig{Redis: newClient(t, "redis://"+server.Addr()), Label: "l"})
	rapid.Check(t, func(t *rapid.T) {
		server.FlushAll()
		s := &simulation{leases: leases, server: server, model: newModel(), claims: map[string]persistence.Owner{}}
		for i := range 3 {
			n := &node{name: fmt.Sprintf("n%d", i), expired: map[string]string{}, acquired: map[string]bool{}}
			s.nodes = append(s.nodes, n)
			s.startSession(t, n)
		}
		t.Repeat(map[string]func(*rapid.T){
			"advance":         s.advance,
			"expire sessions": s.expireSessions,
			"take":            s.takeOwnership,
			"renew":           s.renew,
			"crash":           s.crash,
			"find":            s.find,
			"acquire":         s.acquire,
			"claim":           s.claim,
			"release":         s.release,
			"deliver":         s.deliver,
			"flush":           s.flush,
			"":                s.check,
		})
	})
}

const modelTTL = 5 * time.Second

type node struct {
	name     string
	sessions int               // started so far
	session  persistence.Owner // the current one
	expires  time.Duration
	expired  map[string]string // by conversation: the expired session in its entry
	acquired map[string]bool   // by conversation, according to the replies that the node received
}

// simulation consists of the nodes, the database, the network and Redis.
type simulation struct {
	leases  *Leases
	server  *miniredis.Miniredis
	nodes   []*node
	claims  map[string]persistence.Owner // in the database, by conversation
	delayed []func(*rapid.T)             // requests in the network
	model   *model
}

func (s *simulation) node(t *rapid.T) *node { return rapid.SampledFrom(s.nodes).Draw(t, "node") }

func (s *simulation) convo(t *rapid.T) string {
	return rapid.SampledFrom([]string{"x", "y"}).Draw(t, "convo")
}

// startSession gives a node a new session, as after a crash or an expired session.
func (s *simulation) startSession(t *rapid.T, n *node) {
	n.sessions++
	n.session = persistence.Owner{Session: fmt.Sprintf("%s-%d", n.name, n.sessions), Node: n.name, Address: n.name + ":1"}
	clear(n.acquired)
	clear(n.expired)
	s.renewSession(t, n)
}

func (s *simulation) renewSession(t *rapid.T, n *node) {
	o := n.session
	must(t, s.leases.RenewSession(context.Background(), o.Session, o.Node, o.Address, modelTTL))
	n.expires = s.model.now + modelTTL
	s.model.sessions[o.Session] = n.expires
}

func must(t *rapid.T, err error) {
	if err != nil {
		t.Fatal(err)
	}
}

// send runs a request immediately, delays it, or runs it and loses the reply.
// replied reports whether the node receives the reply.
func (s *simulation) send(t *rapid.T, request func(t *rapid.T, replied bool)) {
	switch rapid.SampledFrom([]string{"immediate", "immediate", "delayed", "reply lost"}).Draw(t, "network") {
	case "delayed":
		s.delayed = append(s.delayed, func(t *rapid.T) { request(t, false) })
	case "reply lost":
		request(t, false)
	default:
		request(t, true)
	}
}

func (s *simulation) advanceBy(d time.Duration) {
	s.server.FastForward(d)
	s.model.advance(d)
}

func (s *simulation) advance(t *rapid.T) {
	s.advanceBy(time.Duration(rapid.IntRange(1, 6000).Draw(t, "ms")) * time.Millisecond)
}

func (s *simulation) expireSessions(*rapid.T) { s.advanceBy(modelTTL) }

func (s *simulation) renew(t *rapid.T) {
	n := s.node(t)
	if n.expires <= s.model.now {
		s.startSession(t, n) // other nodes may have ended the old one
		return
	}
	s.renewSession(t, n)
}

func (s *simulation) crash(t *rapid.T) { s.startSession(t, s.node(t)) }

func (s *simulation) find(t *rapid.T) { s.findFor(t, s.node(t), s.convo(t)) }

func (s *simulation) findFor(t *rapid.T, n *node, convo string) {
	owner, alive, err := s.leases.Find(context.Background(), convo)
	must(t, err)
	wantOwner, wantAlive := s.model.find(convo)
	if owner != wantOwner || alive != wantAlive {
		t.Fatalf("the owner of %s is %+v, alive %v; want %+v, %v", convo, owner, alive, wantOwner, wantAlive)
	}
	delete(n.expired, convo)
	if owner.Session != "" && !alive {
		n.expired[convo] = owner.Session
	}
}

func (s *simulation) acquire(t *rapid.T) { s.acquireFor(t, s.node(t), s.convo(t)) }

func (s *simulation) acquireFor(t *rapid.T, n *node, convo string) {
	session, expired := n.session, n.expired[convo]
	s.send(t, func(t *rapid.T, replied bool) {
		previous := s.model.entries[convo].Session
		want, wantAcquired := s.model.acquire(convo, session, expired)
		entries, err := s.leases.Acquire(context.Background(), []string{convo}, session, expired)
		must(t, err)
		current, acquired := entries[0], entries[0].Session == session.Session
		if current != want || acquired != wantAcquired {
			t.Fatalf("%s acquires %s: %+v, %v; want %+v, %v", session.Session, convo, current, acquired, want, wantAcquired)
		}
		if previous != "" && previous != current.Session && s.model.alive(previous) && !s.model.flushed[previous] {
			t.Fatalf("%s acquired %s from the live session %s", session.Session, convo, previous)
		}
		if replied && n.session == session {
			n.acquired[convo] = acquired
		}
	})
}

// claim claims a conversation in the database and writes the new fence.
func (s *simulation) claim(t *rapid.T) {
	n, convo := s.node(t), s.convo(t)
	if !n.acquired[convo] {
		t.Skip("not acquired")
	}
	s.claimFor(t, n, convo)
}

func (s *simulation) claimFor(t *rapid.T, n *node, convo string) {
	owner := withFence(n.session, s.claims[convo].Fence+1)
	s.claims[convo] = owner
	s.send(t, func(t *rapid.T, _ bool) {
		s.model.setFence(convo, owner)
		must(t, s.leases.SetFences(context.Background(), owner, []persistence.Claim{{Convo: convo, Fence: owner.Fence}}))
	})
}

// takeOwnership runs the steps that a node takes when it receives a request for a conversation.
func (s *simulation) takeOwnership(t *rapid.T) {
	n, convo := s.node(t), s.convo(t)
	s.findFor(t, n, convo)
	s.acquireFor(t, n, convo)
	if n.acquired[convo] {
		s.claimFor(t, n, convo)
	}
}

// release releases a conversation for the node's session, or for the session in the
// entry: another node may have learned that it does not own the conversation.
func (s *simulation) release(t *rapid.T) {
	n, convo := s.node(t), s.convo(t)
	session := n.session.Session
	if owner, _ := s.model.find(convo); owner.Session != "" && rapid.Bool().Draw(t, "by another node") {
		session = owner.Session
	} else {
		delete(n.acquired, convo)
	}
	s.send(t, func(t *rapid.T, _ bool) {
		s.model.release(convo, session)
		must(t, s.leases.Release(context.Background(), session, []string{convo}))
	})
}

// deliver runs one of the delayed requests.
func (s *simulation) deliver(t *rapid.T) {
	if len(s.delayed) == 0 {
		t.Skip("no delayed requests")
	}
	i := rapid.IntRange(0, len(s.delayed)-1).Draw(t, "request")
	request := s.delayed[i]
	s.delayed = slices.Delete(s.delayed, i, i+1)
	request(t)
}

func (s *simulation) flush(t *rapid.T) {
	if rapid.IntRange(0, 9).Draw(t, "one in ten") > 0 {
		t.Skip("not this time")
	}
	s.server.FlushAll()
	s.model.flush()
}

// check compares the data of the server with the model.
func (s *simulation) check(t *rapid.T) {
	for _, convo := range []string{"x", "y"} {
		var got persistence.Owner
		if value, err := s.server.Get(s.leases.convoKey(convo)); err == nil {
			owner, ok := decodeOwner(value)
			if !ok {
				t.Fatalf("the entry of %s is %q, want an encoded owner", convo, value)
			}
			got = owner
		}
		if want, _ := s.model.find(convo); got != want {
			t.Fatalf("the entry of %s is %+v, want %+v", convo, got, want)
		}
		if last, ok := s.model.fences[convo]; ok && got.Session != "" && got.Fence < last {
			t.Fatalf("the fence of %s decreased from %d to %d", convo, last, got.Fence)
		}
		if s.model.fences[convo] = got.Fence; got.Session == "" {
			delete(s.model.fences, convo)
		}
	}
	for session := range s.model.sessions {
		if exists := s.server.Exists(s.leases.sessionKey(session)); exists != s.model.alive(session) {
			t.Fatalf("the key of session %s exists = %v, want %v", session, exists, !exists)
		}
	}
}

// model is the expected content of Redis.
type model struct {
	now      time.Duration
	sessions map[string]time.Duration // when they expire
	flushed  map[string]bool          // sessions that a flush removed, which may return
	entries  map[string]modelEntry
	fences   map[string]int64 // at the last check
}

type modelEntry struct {
	persistence.Owner
	expires time.Duration
}

func newModel() *model {
	return &model{
		sessions: map[string]time.Duration{}, flushed: map[string]bool{},
		entries: map[string]modelEntry{}, fences: map[string]int64{},
	}
}

func (m *model) advance(d time.Duration) {
	m.now += d
	for convo, e := range m.entries {
		if e.expires <= m.now {
			delete(m.entries, convo)
		}
	}
}

func (m *model) alive(session string) bool { return m.now < m.sessions[session] }

func (m *model) find(convo string) (persistence.Owner, bool) {
	owner := m.entries[convo].Owner
	return owner, owner.Session != "" && m.alive(owner.Session)
}

func (m *model) store(convo string, owner persistence.Owner) {
	m.entries[convo] = modelEntry{owner, m.now + OwnerTTL}
}

func (m *model) acquire(convo string, owner persistence.Owner, expired string) (persistence.Owner, bool) {
	current := m.entries[convo].Owner
	switch current.Session {
	case "", owner.Session, expired:
		owner.Fence = current.Fence
		m.store(convo, owner)
		return owner, true
	default:
		return current, false
	}
}

func (m *model) setFence(convo string, owner persistence.Owner) {
	if current := m.entries[convo].Owner; current.Session == "" || current == owner || owner.Fence > current.Fence {
		m.store(convo, owner)
	}
}

func (m *model) release(convo, session string) {
	if m.entries[convo].Session == session {
		delete(m.entries, convo)
	}
}

func (m *model) flush() {
	for session := range m.sessions {
		if m.alive(session) {
			m.flushed[session] = true
			m.sessions[session] = 0
		}
	}
	clear(m.entries)
}
