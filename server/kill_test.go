package server_test

import (
	"context"
	"errors"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/persistence"
	"catbird/server"
	"catbird/server/config"
	"catbird/test/harness"
)

// startOnSharedStore starts a node on store and waits until it is ready.
func startOnSharedStore(t *testing.T, store server.Store, name string) *server.Server {
	t.Helper()
	n, err := server.New(t.Context(), server.Options{
		Config: harness.Settings(harness.ShortLease(harness.Actors(true)), func(c *config.Config) { c.Cluster.NodeName = name }),
		Logger: harness.Logger(t), Store: store,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := n.Stop(context.Background()); err != nil {
			t.Errorf("stopping %s: %v", name, err)
		}
	})
	if err := n.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	select {
	case <-n.Ready():
	case <-time.After(harness.DefaultTimeout):
		t.Fatalf("%s was not ready within %v", name, harness.DefaultTimeout)
	}
	return n
}

// A killed node leaves its session behind. Other nodes end it when its TTL has passed, and not before.
func TestKilledNodeKeepsItsSession(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		cfg := harness.Settings(harness.ShortLease(database))
		store, err := server.OpenStore(t.Context(), &cfg, harness.Logger(t))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := store.Close(); err != nil {
				t.Error(err)
			}
		})
		dead, other := startOnSharedStore(t, store, "dead"), startOnSharedStore(t, store, "other")
		c := harness.Client(t, nil, "http://"+dead.Addr())
		group := harness.NewGroup(t, c, 2)
		send := catbird.SendMessage{ConvoID: group.ID, Ciphertext: []byte("x")}
		if _, err := c.As(group.Members[0]).SendMessage(t.Context(), send); err != nil {
			t.Fatal(err)
		}
		before := ownerOf(t, store, group.ID)

		began := time.Now()
		dead.Kill()
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("Kill took %v, want at most 5s", took)
		}
		var lost *catbird.ConnectionError
		if _, err := c.As(group.Members[0]).SendMessage(t.Context(), send); !errors.As(err, &lost) {
			t.Errorf("request to a killed node: err = %v, want a ConnectionError", err)
		}
		if live, err := store.LiveSessions(t.Context()); err != nil || len(live) != 2 {
			t.Errorf("sessions after Kill: %v, %v; want both", live, err)
		}
		if owner := ownerOf(t, store, group.ID); owner != before {
			t.Errorf("the owner after Kill is %+v, want %+v", owner, before)
		}
		otherClient := harness.Client(t, nil, "http://"+other.Addr())
		harness.Await(t, "the other node to serve the conversation", func() bool {
			_, err := otherClient.As(group.Members[0]).SendMessage(t.Context(), send)
			return err == nil
		})
		if took := time.Since(began); took < cfg.Cluster.LeaseTTL/2 {
			t.Errorf("taken over after %v, before the session had expired", took)
		}
		if owner := ownerOf(t, store, group.ID); owner.Session == before.Session || owner.Fence <= before.Fence {
			t.Errorf("owner = %+v, want a new session and a higher fence than %+v", owner, before)
		}
	})
}

// Kill abandons a component that is slow to stop, such as a database on a busy disk.
func TestStopAfterKillReportsNothing(t *testing.T) {
	t.Parallel()
	n := harness.Start(t, harness.SQLite(t))
	n.Server.OnStop(func(ctx context.Context) error {
		<-ctx.Done()
		return ctx.Err()
	})
	n.Server.Kill()
	succeeds(t, n.Server.Stop(t.Context()))
}

func ownerOf(t *testing.T, store persistence.Store, convo string) persistence.Owner {
	t.Helper()
	owner, owned, err := store.Owner(t.Context(), convo)
	if err != nil || !owned {
		t.Fatalf("owner of %s: %v, %v", convo, owned, err)
	}
	return owner
}
