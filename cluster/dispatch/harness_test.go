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
	"uuid"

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
	actorsOn  = dispatch.Flags{ActorSystem: true, RolloutPercent: 100}
	actorsOff = dispatch.Flags{RolloutPercent: 100}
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
	linkUp           link = iota
	linkDown              // calls fail immediately
	linkRequestLost       // the request does not arrive, but its outcome is unknown to the caller
	linkResponseLost      // the request arrives, but not the response
	linkBusy
	linkUnsupported // the other node runs an earlier version
)

// node is one server with its session, actors and dispatcher.
type node struct {
	tc         *testCluster
	name       string
	dispatcher *dispatch.Dispatcher
	reg        *actor.Registry
	sessions   *session.Manager
	logs       *logBuffer
	draining   atomic.Bool
}

// newCluster returns a cluster without nodes, with one conversation of alice and bob.
func newCluster(t testing.TB) *testCluster {
	tc := &testCluster{t: t, store: fakestore.New(), nodes: map[string]*node{}, owner: map[string]string{}, links: map[string]link{}}
	tc.store.Seed(convo, alice, bob)
	t.Cleanup(func() {
		tc.wg.Wait()
		tc.store.Wait()
		if err := tc.store.Check(convo); err != nil {
			t.Error(err)
		}
	})
	return tc
}

// nodeOptions are the options of a node.
type nodeOptions struct {
	flags     dispatch.Flags
	noNetwork bool // the node cannot call other nodes
	noAddress bool // its session has none, like that of a node without Redis
	configure func(*dispatch.Config)
	quiet     bool
}

// startNode starts a node, which is stopped when the test ends.
func (tc *testCluster) startNode(name string, s nodeOptions) *node {
	tc.t.Helper()
	n := &node{tc: tc, name: name, logs: &logBuffer{}}
	logger := slog.New(slog.NewTextHandler(n.logs, nil))
	if s.quiet {
		logger = slog.New(slog.DiscardHandler)
	}
	n.sessions = session.NewManager(session.Config{Store: tc.store, Node: name, TTL: ttl, Logger: logger})
	if !s.noAddress {
		n.sessions.SetAddress(name)
	}
	cfg := dispatch.Config{
		Node: name, Store: tc.store, Policy: conversation.DefaultPolicy(), Flags: s.flags, Logger: logger, Renewed: n.sessions.RenewedSince,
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
	if s.configure != nil {
		s.configure(&cfg)
	}
	n.dispatcher = dispatch.New(cfg)
	n.reg = actor.NewRegistry(actor.Config{Store: tc.store, Sessions: sessions{n.sessions}, Logger: logger, UsesActor: n.dispatcher.UsesActor})
	n.dispatcher.SetActors(n.reg)
	n.sessions.OnReleaseRequested(n.dispatcher.ReleaseRequested)
	tc.t.Cleanup(n.stop)
	if err := n.sessions.Start(context.Background()); err != nil {
		tc.t.Fatal(err)
	}
	tc.mu.Lock()
	defer tc.mu.Unlock()
	tc.nodes[name] = n
	return n
}

func (n *node) stop() {
	n.tc.store.SetFaults(nil)
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := n.reg.Stop(ctx); err != nil {
		n.tc.t.Errorf("stopping actors of %s: %v", n.name, err)
	}
	if err := n.sessions.Stop(ctx); err != nil {
		n.tc.t.Errorf("stopping the session manager of %s: %v", n.name, err)
	}
}

// sessions adapts session.Manager to actor.Sessions.
type sessions struct{ manager *session.Manager }

func (s sessions) Current() actor.Session {
	if current := s.manager.Current(); current != nil {
		return current
	}
	return nil
}

func (tc *testCluster) setOwner(convo, name string) {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	tc.owner[convo] = name
}

func (tc *testCluster) setLink(from, to string, l link) {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	tc.links[from+">"+to] = l
}

// Owner implements dispatch.Cluster.
func (n *node) Owner(convo string) (persistence.Owner, bool, bool) {
	n.tc.mu.Lock()
	defer n.tc.mu.Unlock()
	owner, differs := n.tc.owner[n.name+">"+convo]
	if !differs {
		owner = n.tc.owner[convo]
	}
	switch owner {
	case "":
		return persistence.Owner{}, true, true
	case nodeWithoutActors:
		return persistence.Owner{}, false, false
	}
	return persistence.Owner{Node: owner, Address: owner}, owner == n.name, true
}

// nodeWithoutActors is a ring owner that does not use actors.
const nodeWithoutActors = "nobody"

// Draining implements dispatch.Cluster.
func (n *node) Draining() bool { return n.draining.Load() }

// Invalidate does nothing, because there are no leases.
func (n *node) Invalidate(string, string) {}

// Call implements dispatch.Peers.
func (n *node) Call(ctx context.Context, node, address string, req transport.Request) (transport.Response, error) {
	n.tc.mu.Lock()
	l, target := n.tc.links[n.name+">"+address], n.tc.nodes[address]
	n.tc.mu.Unlock()
	switch {
	case target == nil || l == linkDown:
		return transport.Response{}, transport.ErrUnreachable
	case l == linkUnsupported:
		return transport.Response{}, errors.Join(transport.ErrUnreachable, transport.ErrUnsupported)
	case l == linkBusy:
		return transport.Response{}, transport.ErrBusy
	case l == linkRequestLost:
		return transport.Response{}, persistence.ErrOutcomeUnknown
	}
	if req.Change != nil {
		r := *req.Change
		req.Change = &r
	}
	response := make(chan transport.Response, 1)
	n.tc.wg.Go(func() { response <- target.dispatcher.Serve(remoteContext{ctx}, req) })
	select {
	case resp := <-response:
		if l == linkResponseLost {
			return transport.Response{}, persistence.ErrOutcomeUnknown
		}
		return resp, nil
	case <-ctx.Done():
		return transport.Response{}, errors.Join(persistence.ErrOutcomeUnknown, ctx.Err())
	}
}

// remoteContext is a context as it arrives at another node: without values.
type remoteContext struct{ context.Context }

func (remoteContext) Value(any) any { return nil }

func newID() string { return uuid.NewV7().String() }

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
	n.tc.t.Helper()
	res, err := n.try(r)
	if err != nil {
		n.tc.t.Fatalf("%s on %s: %v", r.Command.Op(), n.name, err)
	}
	n.tc.checkStoredOnce(r)
	return res
}

func (n *node) try(r *conversation.Request) (conversation.Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	return n.dispatcher.Execute(ctx, r)
}

// checkStoredOnce checks that a change is stored exactly once.
func (tc *testCluster) checkStoredOnce(r *conversation.Request) {
	tc.t.Helper()
	if c := tc.store.Count(r.Convo, r.ID); c != 1 {
		tc.t.Errorf("%s was stored %d times", r.Command.Op(), c)
	}
}

func (tc *testCluster) checkNotStored(r *conversation.Request) {
	tc.t.Helper()
	if c := tc.store.Count(r.Convo, r.ID); c != 0 {
		tc.t.Errorf("%s was stored %d times", r.Command.Op(), c)
	}
}

// ownerOf returns the name of the node that has claimed a conversation.
func (tc *testCluster) ownerOf(convo string) string {
	session, _ := tc.store.Owner(convo)
	for name, n := range tc.nodes {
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

// advance advances virtual time by d and waits until all goroutines are blocked.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// kill simulates a crash of a node: its statements and all calls to it fail.
func (tc *testCluster) kill(n *node) {
	session := n.sessions.Current().ID()
	tc.store.SetFaults(func(c fakestore.Call) fakestore.Fault {
		if c.Session == session && c.Op != fakestore.EndStalledSession && c.Op != fakestore.RequestRelease { // sent by other nodes
			return fakestore.Fault{Kind: fakestore.RequestLost}
		}
		return fakestore.Fault{}
	})
	for name := range tc.nodes {
		tc.setLink(name, n.name, linkDown)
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
