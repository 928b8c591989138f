package server_test

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"sync"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

func send(t *testing.T, c *catbird.Client, g *harness.Group, text string) catbird.SendResult {
	t.Helper()
	sent, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte(text)})
	if err != nil {
		t.Fatal(err)
	}
	return sent
}

// TestEvents checks each kind of event on a single node, with each database, with and without
// actors.
func TestEvents(t *testing.T) {
	harness.ForEachCombination(t, func(t *testing.T, node harness.Option) {
		n := harness.Start(t, node)
		c := harness.Client(t, nil, n.URL)
		g := harness.NewAcceptedGroup(t, c, 2)
		bob, carol := harness.Subscribe(t, c, g.Members[1]), harness.Subscribe(t, c, "did:plc:carol"+g.ID[:8])

		sent := send(t, c, g, "hello")
		e := bob.Await(catbird.EventMessage)
		if e.ConvoID != g.ID || e.Message.Seq != sent.Seq || e.Message.ID != sent.MessageID || string(*e.Message.Ciphertext) != "hello" ||
			e.Message.Sender != g.Members[0] || e.Message.MessageType != "app" || !e.Message.CreatedAt.Equal(sent.ReceivedAt) {
			t.Errorf("event %+v for message %+v", e, sent)
		}
		last := send(t, c, g, string(make([]byte, 65<<10)))
		if e := bob.Await(catbird.EventMessage); e.Message.Ciphertext != nil {
			t.Error("a large ciphertext is part of the event")
		}
		for range 2 { // the second has no effect, and sends no event
			if err := c.As(g.Members[1]).UpdateRead(t.Context(), g.ID, last.Seq+10); err != nil {
				t.Fatal(err)
			}
		}
		if e := bob.Await(catbird.EventRead); e.ConvoID != g.ID || e.Seq != last.Seq {
			t.Errorf("after reading past the end: event = %+v, want seq %d", e, last.Seq)
		}
		send(t, c, g, "unread")
		since := int64(0)
		page, err := c.As(g.Members[1]).GetMessages(t.Context(), catbird.GetMessages{ConvoID: g.ID, SinceSeq: &since})
		if err != nil {
			t.Fatal(err)
		}
		if e := bob.Await(catbird.EventRead); e.ConvoID != g.ID || e.Seq != page.LastSeq {
			t.Errorf("event %+v after reading up to %d", e, page.LastSeq)
		}
		_, err = c.As(g.Members[0]).AddMembers(t.Context(), catbird.AddMembers{ConvoID: g.ID, DIDs: []string{"did:plc:carol" + g.ID[:8]}, Welcome: []byte("w")})
		if err != nil {
			t.Fatal(err)
		}
		if e := bob.Await(catbird.EventConvo); e.ConvoID != g.ID {
			t.Errorf("event = %+v, want conversation %s", e, g.ID)
		}
		if e := bob.Await(catbird.EventMessage); e.Message.MessageType != "commit" {
			t.Errorf("event = %+v, want a commit", e)
		}
		if e := carol.Await(catbird.EventWelcome); e.ConvoID != g.ID {
			t.Errorf("event = %+v, want conversation %s", e, g.ID)
		}
		if err := c.As("did:plc:carol"+g.ID[:8]).AcceptConvo(t.Context(), g.ID); err != nil {
			t.Fatal(err)
		}
		if err := c.As(g.Members[0]).SendEphemeral(t.Context(), g.ID, []byte("typing")); err != nil {
			t.Fatal(err)
		}
		if e := carol.Await(catbird.EventEphemeral); e.Sender != g.Members[0] || string(e.Payload) != "typing" {
			t.Errorf("event = %+v, want \"typing\" from %s", e, g.Members[0])
		}
	})
}

// A member receives messages sent through other nodes exactly once and in order. A member who is
// removed in the meantime receives nothing after the removal commit.
func TestEventsAcrossNodes(t *testing.T) {
	tier.More(t)
	nodes := harness.StartCluster(t, servers.Redis(t), harness.Postgres(servers.Postgres(t)), "a", "b", "c")
	var clients []*catbird.Client
	for _, n := range nodes {
		clients = append(clients, harness.Client(t, func(c *catbird.Config) { c.Attempts = 0 }, n.URL))
	}
	rounds := 5
	if testing.Short() {
		rounds = 2
	}
	for range rounds {
		g := harness.NewAcceptedGroup(t, clients[0], 4)
		stays, removed := harness.Subscribe(t, clients[1], g.Members[1]), harness.Subscribe(t, clients[2], g.Members[2])
		var writers sync.WaitGroup
		const perWriter = 50
		started := make(chan struct{})
		for i, c := range clients {
			writers.Go(func() {
				for n := range perWriter {
					epoch := int64(0)
					for {
						_, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{
							ConvoID: g.ID, Ciphertext: []byte("x"), Epoch: epoch, IdempotencyKey: fmt.Sprintf("%d-%d", i, n),
						})
						var e *catbird.Error
						if errors.As(err, &e) && e.Name == "EpochMismatch" {
							epoch = e.CurrentEpoch
							continue
						}
						if err != nil {
							t.Error(err)
						}
						break
					}
					if i == 0 && n == 10 {
						close(started)
					}
				}
			})
		}
		<-started
		if _, err := clients[0].As(g.Members[0]).LeaveConvo(t.Context(), catbird.LeaveConvo{ConvoID: g.ID, TargetDID: g.Members[2], Commit: []byte("remove")}); err != nil {
			t.Fatal(err)
		}
		writers.Wait()

		log := harness.ReadLog(t, clients[0], g.ID, g.Members[0])
		commit := slices.IndexFunc(log, func(m catbird.Message) bool { return m.MessageType == "commit" })
		expectMessages(t, stays, log)
		expectMessages(t, removed, log[:commit+1])
		removed.Close()
		for e, ok := removed.Next(); ok; e, ok = removed.Next() {
			t.Errorf("a removed member received %+v", e)
		}
	}
}

// expectMessages checks that the next messages are those of log.
func expectMessages(t *testing.T, s *harness.Subscriber, log []catbird.Message) {
	t.Helper()
	for _, want := range log {
		if got := s.Await(catbird.EventMessage); got.Message.Seq != want.Seq || got.Message.ID != want.ID {
			t.Fatalf("received seq %d, want %d", got.Message.Seq, want.Seq)
		}
	}
}

// Messages stored during a Redis outage are announced on all nodes, during the outage or when it ends.
func TestEventsAfterRedisOutage(t *testing.T) {
	redis, err := url.Parse(servers.Redis(t))
	if err != nil {
		t.Fatal(err)
	}
	proxy := network.NewProxy(t, redis.Host)
	redis.Host = proxy.Addr()
	nodes := harness.StartCluster(t, redis.String(), harness.Postgres(servers.Postgres(t)), "a", "b")
	writer, reader := harness.Client(t, nil, nodes[0].URL), harness.Client(t, nil, nodes[1].URL)
	g := harness.NewAcceptedGroup(t, writer, 2)
	subscribers := []*harness.Subscriber{harness.Subscribe(t, writer, g.Members[1]), harness.Subscribe(t, reader, g.Members[1])}
	send(t, writer, g, "before")
	for _, s := range subscribers {
		s.Await(catbird.EventMessage)
	}
	announced := func(seq int64) {
		t.Helper()
		for _, s := range subscribers {
			for {
				e, ok := s.Next()
				if !ok {
					t.Fatal("the connection has ended")
				}
				if e.LastSeq == seq || e.Kind == catbird.EventMessage && e.Message.Seq == seq {
					break
				}
			}
		}
	}
	proxy.Cut()
	announced(send(t, writer, g, "during").Seq)
	missed := send(t, writer, g, "missed")
	proxy.Restore()
	announced(missed.Seq)
	after := send(t, writer, g, "after")
	for _, s := range subscribers {
		if e := s.Await(catbird.EventMessage); e.Message.Seq != after.Seq {
			t.Errorf("received seq %d, want %d", e.Message.Seq, after.Seq)
		}
	}
}

// A draining node asks its subscribers to reconnect, then closes their connections.
func TestDrainingEndsSubscriptions(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), func(c *config.Config) { c.Drain.Delay = 200 * time.Millisecond })
	c := harness.Client(t, nil, n.URL)
	g := harness.NewAcceptedGroup(t, c, 1)
	s := harness.Subscribe(t, c, g.Members[0])
	n.Server.Drain()
	if e := s.Await(catbird.EventReconnect); e.AfterMs > 200 {
		t.Errorf("AfterMs = %d, want at most 200", e.AfterMs)
	}
	if _, ok := s.Next(); ok {
		t.Error("the connection stays open")
	}
	if _, err := c.As(g.Members[0]).OpenEvents(t.Context()); err == nil {
		t.Error("a draining node accepts a subscription")
	}
}

// The Go client receives each message once and in order while its node drains.
func TestClientResubscribes(t *testing.T) {
	tier.More(t)
	nodes := harness.StartCluster(t, servers.Redis(t), harness.Postgres(servers.Postgres(t)), "a", "b")
	writer := harness.Client(t, nil, nodes[1].URL)
	reader := harness.Client(t, func(c *catbird.Config) { c.Attempts = 0 }, nodes[0].URL, nodes[1].URL)
	g := harness.NewAcceptedGroup(t, writer, 2)
	const messages = 40
	ready, received := make(chan struct{}, messages), make(chan int64, messages)
	ctx, cancel := context.WithCancel(t.Context())
	var subscription sync.WaitGroup
	subscription.Go(func() {
		err := reader.As(g.Members[1]).Subscribe(ctx, map[string]int64{g.ID: 0}, func(e catbird.Event) error {
			switch e.Kind {
			case catbird.EventReady:
				ready <- struct{}{}
			case catbird.EventMessage:
				received <- e.Message.Seq
			}
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			t.Errorf("Subscribe returned %v", err)
		}
	})
	defer subscription.Wait()
	defer cancel()
	<-ready
	for n := range int64(messages) {
		if n == messages/2 {
			nodes[0].Server.Drain()
		}
		send(t, writer, g, "x")
	}
	for want := int64(1); want <= messages; want++ {
		select {
		case got := <-received:
			if got != want {
				t.Fatalf("received seq %d, want %d", got, want)
			}
		case <-time.After(harness.DefaultTimeout):
			t.Fatalf("seq %d has not arrived", want)
		}
	}
}

func TestRemovedMemberCatchesUpAfterReconnect(t *testing.T) {
	c := harness.Client(t, nil, harness.Start(t, harness.Postgres(servers.Postgres(t))).URL)
	g := harness.NewAcceptedGroup(t, c, 2)
	send(t, c, g, "before")
	creator := c.As(g.Members[0])
	if _, err := creator.LeaveConvo(t.Context(), catbird.LeaveConvo{ConvoID: g.ID, TargetDID: g.Members[1], Commit: []byte("removal")}); err != nil {
		t.Fatal(err)
	}
	if _, err := creator.SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Epoch: 1, Ciphertext: []byte("after")}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), harness.DefaultTimeout)
	defer cancel()
	var got []string
	known := map[string]int64{g.ID: 0}
	err := c.As(g.Members[1]).Subscribe(ctx, known, func(e catbird.Event) error {
		switch e.Kind {
		case catbird.EventMessage:
			got = append(got, string(*e.Message.Ciphertext))
		case catbird.EventConvo:
			cancel()
		}
		return nil
	})
	if !errors.Is(err, context.Canceled) || !slices.Equal(got, []string{"before", "removal"}) || known[g.ID] != 2 {
		t.Errorf("received %q up to seq %d: %v", got, known[g.ID], err)
	}
}
