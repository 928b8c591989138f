package server_test

import (
	"errors"
	"sync"
	"testing"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/test/harness"
	"catbird/test/servers"
)

// openCalls returns a connection that is ready for calls, and its later events.
func openCalls(t *testing.T, as *catbird.Caller) (*catbird.Events, <-chan catbird.Event) {
	t.Helper()
	conn, err := as.OpenEvents(t.Context(), catbird.WithHeartbeat, catbird.WithCalls)
	if err != nil {
		t.Fatal(err)
	}
	if err := conn.SendEphemeral("aa", nil); !errors.Is(err, catbird.ErrNoCalls) {
		t.Errorf("before the first event: got %v", err)
	}
	if ready, err := conn.Next(); err != nil || !ready.Calls {
		t.Fatalf("got %+v, %v; want calls", ready, err)
	}
	events := make(chan catbird.Event, 100)
	var reader sync.WaitGroup
	reader.Go(func() {
		for e, err := conn.Next(); err == nil; e, err = conn.Next() {
			events <- e
		}
	})
	t.Cleanup(func() {
		conn.Close()
		reader.Wait()
	})
	return conn, events
}

func TestCallsAcrossNodes(t *testing.T) {
	nodes := harness.StartCluster(t, servers.Redis(t), harness.Postgres(servers.Postgres(t)), "a", "b")
	a, b := harness.Client(t, nil, nodes[0].URL), harness.Client(t, nil, nodes[1].URL)
	g := harness.NewAcceptedGroup(t, a, 2)
	alice, bob := g.Members[0], g.Members[1]
	laptop, events := openCalls(t, a.As(bob))
	phone, reader := harness.Subscribe(t, b, bob), harness.Subscribe(t, b, alice)
	sent := send(t, a, g, "hello")
	reader.Await(catbird.EventMessage)

	if err := errors.Join(laptop.SendEphemeral(g.ID, []byte("typing")), laptop.UpdateRead(t.Context(), g.ID, sent.Seq)); err != nil {
		t.Fatal(err)
	}
	if view, _, err := b.As(bob).GetConvo(t.Context(), g.ID); err != nil || view.UnreadCount != 0 {
		t.Errorf("after the mark: got %d unread, %v", view.UnreadCount, err)
	}
	if e := reader.Await(catbird.EventEphemeral); e.Sender != bob || string(e.Payload) != "typing" {
		t.Errorf("got %+v", e)
	}
	if e := phone.Await(catbird.EventRead); e.Seq != sent.Seq {
		t.Errorf("the other device got %+v", e)
	}
	reads := 0
	for len(events) > 0 { // #read precedes the result
		if e := <-events; e.Kind == catbird.EventRead && e.Seq == sent.Seq {
			reads++
		}
	}
	if reads != 1 {
		t.Errorf("the sender got %d marks, want 1", reads)
	}

	if err := laptop.UpdateRead(t.Context(), "ff", 1); catbird.NameOf(err) != conversation.ConvoNotFound {
		t.Errorf("in an unknown conversation: got %v", err)
	}
	laptop.Close()
	if err := laptop.UpdateRead(t.Context(), g.ID, 1); !errors.Is(err, catbird.ErrNoCalls) {
		t.Errorf("after Close: got %v", err)
	}
}
