package server_test

import (
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/test/harness"
	"catbird/test/servers"
	"catbird/test/tier"
)

// A node with many subscriptions tells its clients to spread their attempts to reconnect. When a new node joins, the
// old node asks one client at a time to reconnect.
func TestSubscriptionsMoveToANewNode(t *testing.T) {
	tier.More(t)
	const subscribers = 250
	database, redis := harness.Postgres(servers.Postgres(t)), servers.Redis(t)
	old := harness.Start(t, database, harness.InCluster("old", redis))
	c := harness.Client(t, nil, "http://"+old.ClientAddr())
	var readers sync.WaitGroup
	defer readers.Wait()
	closed := make(chan string, subscribers) // the kind of each connection's last event
	for i := range subscribers {
		conn, err := c.As(harness.DID("mover", i)).OpenEvents(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		last, err := conn.Next()
		if want := int64((i+1)/200) * 1000; err != nil || last.SpreadMs != want {
			t.Fatalf("subscriber %d got %+v, %v; want spreadMs %d", i+1, last, err, want)
		}
		readers.Go(func() {
			for e, err := conn.Next(); err == nil; e, err = conn.Next() {
				last = e
			}
			closed <- last.Kind
		})
	}
	if n := len(closed); n > 0 {
		t.Fatalf("%d connections have ended without a new node", n)
	}

	began := time.Now()
	harness.Start(t, database, harness.InCluster("new", redis, old.GossipAddr()))
	harness.Await(t, "two subscriptions to move", func() bool { return len(closed) >= 2 })
	if n, took := len(closed), time.Since(began); n > int(took/time.Second)+1 {
		t.Errorf("%d subscriptions have moved in %v, want one a second", n, took)
	}
	if kind := <-closed; kind != catbird.EventReconnect {
		t.Errorf("a connection has ended after %q, want reconnect", kind)
	}
}
