package cluster_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"
	"uuid"

	"go.uber.org/goleak"

	"catbird/cluster"
	"catbird/cluster/dispatch"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/persistence/sqlite"
	"catbird/test/sqlitetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	alice = "did:plc:alice"
	convo = "c0ffee"
)

// newCluster returns a cluster of one node, which is not started, and its store with one
// conversation of alice. Clusters of several nodes are tested in package server.
func newCluster(t *testing.T) (*cluster.Cluster, persistence.Store) {
	t.Helper()
	logger := slog.New(slog.DiscardHandler)
	store, err := sqlite.Open(t.Context(), sqlite.Config{Dir: sqlitetest.Dir(t), Logger: logger})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { store.Close() })
	if err := store.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	r := newRequest(nil)
	create := conversation.CreateConvo{Creator: alice, CipherSuite: "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"}
	env := conversation.Env{Now: time.Now().UTC().Truncate(time.Microsecond), Policy: conversation.DefaultPolicy()}
	_, batch, err := create.Create(env, r)
	if err != nil {
		t.Fatal(err)
	}
	if _, _, err := store.Create(t.Context(), persistence.CreateRequest{Request: r, Convo: create, Batch: batch}); err != nil {
		t.Fatal(err)
	}
	c, err := cluster.New(cluster.Config{
		Node: "a", Version: "test", Store: store, Policy: conversation.DefaultPolicy(),
		Flags: dispatch.Flags{ActorSystem: true, RolloutPercent: 100}, SessionTTL: time.Minute, Logger: logger,
	})
	if err != nil {
		t.Fatal(err)
	}
	return c, store
}

func newRequest(c conversation.Command) *conversation.Request {
	return &conversation.Request{ID: uuid.NewV7().String(), Convo: convo, Caller: alice, Command: c}
}

func start(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	if err := c.SetAddress("127.0.0.1:1"); err != nil {
		t.Fatal(err)
	}
	if err := c.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// A node without others owns every conversation, serves it from memory, and releases it
// when it stops.
func TestClusterOfOne(t *testing.T) {
	c, store := newCluster(t)
	start(t, c)
	if _, self, ok := c.Owner(convo); !self || !ok {
		t.Error("the ring does not assign the conversation to the only node")
	}
	res, err := c.Dispatcher.Execute(t.Context(), newRequest(conversation.Send{Ciphertext: []byte("x")}))
	if err != nil || res.Seq != 1 {
		t.Fatalf("got %+v, %v, want seq 1", res, err)
	}
	if owner, owned, err := store.Owner(t.Context(), convo); err != nil || !owned || owner.Node != "a" {
		t.Errorf("the owner is %+v (%v), %v, want node a", owner, owned, err)
	}

	c.Drain()
	c.AwaitHandoff(t.Context()) // returns immediately, because there is no other node
	if _, err := c.Dispatcher.Execute(t.Context(), newRequest(conversation.Send{Ciphertext: []byte("y")})); err != nil {
		t.Errorf("a request while the node drains: %v", err)
	}
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	if owner, owned, err := store.Owner(t.Context(), convo); err != nil || owned {
		t.Errorf("after Stop, the owner is %+v, %v, want none", owner, err)
	}
}

// A killed node keeps its conversations until its session expires.
func TestKillKeepsTheSession(t *testing.T) {
	c, store := newCluster(t)
	start(t, c)
	if _, err := c.Dispatcher.Execute(t.Context(), newRequest(conversation.Send{Ciphertext: []byte("x")})); err != nil {
		t.Fatal(err)
	}
	c.Kill()
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
	if _, owned, err := store.Owner(t.Context(), convo); err != nil || !owned {
		t.Errorf("the conversation has no owner (%v), although the session has not expired", err)
	}
}

func TestStopWithoutStart(t *testing.T) {
	c, _ := newCluster(t)
	if err := c.Stop(t.Context()); err != nil {
		t.Error(err)
	}
}

// A node whose database is unavailable does not start, and Stop still releases everything.
func TestStartWithoutDatabase(t *testing.T) {
	c, store := newCluster(t)
	store.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	if err := c.Start(ctx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Start returned %v, want context.DeadlineExceeded", err)
	}
	_ = c.Stop(t.Context()) // its session cannot be ended
}
