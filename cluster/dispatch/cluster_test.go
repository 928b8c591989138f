package dispatch_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/uuid"
	"go.uber.org/goleak"

	"catbird/actor"
	"catbird/cluster/dispatch"
	"catbird/cluster/session"
	"catbird/cluster/transport"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/test/fakestore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	alice = "did:plc:alice"
	bob   = "did:plc:bob"
	carol = "did:plc:carol"
	convo = "c0ffee"
	ttl   = 5 * time.Second
)

var (
	on  = dispatch.Flags{ActorSystem: true, RolloutPercent: 100}
	off = dispatch.Flags{RolloutPercent: 100}
)

// testCluster is a set of nodes on one database.
type testCluster struct {
	t     testing.TB
	store *fakestore.Store
	nodes map[string]*node

	mu sync.Mutex
	// owner is the node that the ring names, by conversation; "" for the node itself. Keys of
	// the form "node>convo" override it for the ring of one node.
	owner map[string]string
	// links are the states of the connections, by "from>to".
	links map[string]link
	wg    sync.WaitGroup
}

// link is the state of the connection from one node to another.
type link uint8

const (
	up           link = iota
	down              // calls fail at once
	lost              // the request does not arrive, but the caller cannot know
	responseLost      // the request arrives, but not the response
	busy
)

// node is one server with its session, actors and dispatcher.
type node struct {
	w          *testCluster
	name       string
	dispatcher *dispatch.Dispatcher
	reg        *actor.Registry
	sessions   *session.Manager
	logs       *logBuffer
	leaving    atomic.Bool
}

// newCluster returns a cluster without nodes, with one conversation of alice and bob.
func newCluster(t testing.TB) *testCluster {
	w := &testCluster{t: t, store: fakestore.New(), nodes: map[string]*node{}, owner: map[string]string{}, links: map[string]link{}}
	w.store.Seed(convo, alice, bob)
	t.Cleanup(func() {
		w.wg.Wait()
		w.store.Wait()
		if err := w.store.Check(convo); err != nil {
			t.Error(err)
		}
	})
	return w
}

// setup are the options of a node.
type setup struct {
	flags     dispatch.Flags
	noNetwork bool // does not know other nodes
	actors    func(*actor.Config)
	service   func(*dispatch.Config)
	quiet     bool
}

// node starts a node.
func (w *testCluster) node(name string, s setup) *node {
	w.t.Helper()
	n := &node{w: w, name: name, logs: &logBuffer{}}
	logger := slog.New(slog.NewTextHandler(n.logs, nil))
	if s.quiet {
		logger = slog.New(slog.DiscardHandler)
	}
	n.sessions = session.NewManager(session.Config{Store: w.store, Node: name, Address: name, TTL: ttl, Logger: logger})
	cfg := dispatch.Config{
		Store: w.store, Policy: conversation.DefaultPolicy(), Flags: s.flags, Logger: logger, Renewed: n.sessions.RenewedSince,
		Trusted: func() bool {
			s := n.sessions.Current()
			return s != nil && s.Trusted(time.Now())
		},
		Session: func() string {
			if s := n.sessions.Current(); s != nil {
				return s.ID()
			}
			return ""
		},
	}
	if !s.noNetwork {
		cfg.Cluster, cfg.Peers = n, n
	}
	if s.service != nil {
		s.service(&cfg)
	}
	n.dispatcher = dispatch.New(cfg)
	acfg := actor.Config{Store: w.store, Sessions: sessions{n.sessions}, Logger: logger, UsesActor: n.dispatcher.UsesActor}
	if s.actors != nil {
		s.actors(&acfg)
	}
	n.reg = actor.NewRegistry(acfg)
	n.dispatcher.SetActors(n.reg)
	n.sessions.OnReleaseRequested(n.dispatcher.ReleaseRequested)
	w.t.Cleanup(n.stop)
	if err := n.sessions.Start(context.Background()); err != nil {
		w.t.Fatal(err)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.nodes[name] = n
	return n
}

func (n *node) stop() {
	n.w.store.SetFaults(nil)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := n.reg.Stop(ctx); err != nil {
		n.w.t.Errorf("stopping actors of %s: %v", n.name, err)
	}
	if err := n.sessions.Stop(ctx); err != nil {
		n.w.t.Errorf("stop the session manager of %s: %v", n.name, err)
	}
}

// sessions adapts session.Manager to actor.Sessions.
type sessions struct{ k *session.Manager }

func (s sessions) Current() actor.Session {
	if one := s.k.Current(); one != nil {
		return one
	}
	return nil
}

func (w *testCluster) setOwner(convo, name string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.owner[convo] = name
}

func (w *testCluster) link(from, to string, l link) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.links[from+">"+to] = l
}

// Owner implements dispatch.Cluster.
func (n *node) Owner(convo string) (persistence.Owner, bool, bool) {
	n.w.mu.Lock()
	defer n.w.mu.Unlock()
	owner, differs := n.w.owner[n.name+">"+convo]
	if !differs {
		owner = n.w.owner[convo]
	}
	switch owner {
	case "":
		return persistence.Owner{}, true, true
	case nobody:
		return persistence.Owner{}, false, false
	}
	return persistence.Owner{Node: owner, Address: owner}, owner == n.name, true
}

// nobody is a ring owner that does not use actors.
const nobody = "nobody"

// Draining implements dispatch.Cluster.
func (n *node) Draining() bool { return n.leaving.Load() }

// Invalidate does nothing, since there are no leases.
func (n *node) Invalidate(string, string) {}

// Call implements dispatch.Peers.
func (n *node) Call(ctx context.Context, node, address string, q transport.Request) (transport.Response, error) {
	n.w.mu.Lock()
	l, target := n.w.links[n.name+">"+address], n.w.nodes[address]
	n.w.mu.Unlock()
	switch {
	case target == nil || l == down:
		return transport.Response{}, transport.ErrUnreachable
	case l == busy:
		return transport.Response{}, transport.ErrBusy
	case l == lost:
		return transport.Response{}, persistence.ErrOutcomeUnknown
	}
	if q.Change != nil {
		r := *q.Change
		q.Change = &r
	}
	answer := make(chan transport.Response, 1)
	n.w.wg.Go(func() { answer <- target.dispatcher.Serve(wire{ctx}, q) })
	select {
	case a := <-answer:
		if l == responseLost {
			return transport.Response{}, persistence.ErrOutcomeUnknown
		}
		return a, nil
	case <-ctx.Done():
		return transport.Response{}, errors.Join(persistence.ErrOutcomeUnknown, ctx.Err())
	}
}

// wire is a context as it arrives at another node: without values.
type wire struct{ context.Context }

func (wire) Value(any) any { return nil }

func newID() string { return uuid.Must(uuid.NewV7()).String() }

func request(convo, caller string, c conversation.Command) *conversation.Request {
	return &conversation.Request{ID: newID(), Convo: convo, Caller: caller, Command: c, Digest: conversation.DigestOf(c)}
}

func send(epoch int64) conversation.Send {
	return conversation.Send{Epoch: epoch, Ciphertext: []byte("text")}
}

func add(did string) conversation.AddMembers { return conversation.AddMembers{DIDs: []string{did}} }

func commit() conversation.Commit { return conversation.Commit{Commit: []byte("opaque")} }

// do executes a request that must succeed within ten seconds.
func (n *node) do(r *conversation.Request) conversation.Result {
	n.w.t.Helper()
	res, err := n.try(r)
	if err != nil {
		n.w.t.Fatalf("%s on %s: %v", r.Command.Op(), n.name, err)
	}
	n.w.checkStoredOnce(r)
	return res
}

func (n *node) try(r *conversation.Request) (conversation.Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return n.dispatcher.Execute(ctx, r)
}

// checkStoredOnce checks that a change is stored exactly once.
func (w *testCluster) checkStoredOnce(r *conversation.Request) {
	w.t.Helper()
	if c := w.store.Count(r.Convo, r.ID); c != 1 {
		w.t.Errorf("%s was stored %d times", r.Command.Op(), c)
	}
}

func (w *testCluster) checkNotStored(r *conversation.Request) {
	w.t.Helper()
	if c := w.store.Count(r.Convo, r.ID); c != 0 {
		w.t.Errorf("%s was stored %d times", r.Command.Op(), c)
	}
}

// ownerOf returns the name of the node that has claimed a conversation.
func (w *testCluster) ownerOf(convo string) string {
	session, _ := w.store.Owner(convo)
	for name, n := range w.nodes {
		if s := n.sessions.Current(); s != nil && s.ID() == session {
			return name
		}
	}
	return session
}

func checkCode(t testing.TB, err error, code conversation.Code) {
	t.Helper()
	if conversation.CodeOf(err) != code {
		t.Errorf("error %v, want %s", err, code)
	}
}

// advance lets time pass and waits until everything that was due has happened.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// kill simulates the death of a node: its statements and all calls to it fail.
func (w *testCluster) kill(n *node) {
	session := n.sessions.Current().ID()
	w.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
		if c.Session == session && c.Op != fakestore.EndStalledSession && c.Op != fakestore.RequestRelease { // sent by other nodes
			return fakestore.Fault{Kind: fakestore.RequestLost}
		}
		return fakestore.Fault{}
	})
	for name := range w.nodes {
		w.link(name, n.name, down)
	}
}

// logBuffer collects log output.
type logBuffer struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logBuffer) count(text string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Count(l.b.String(), text)
}

func convoID(n int) string { return fmt.Sprintf("%032x", n*0x9E3779B9) }
