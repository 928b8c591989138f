package server_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	catbird "catbird/clients/go"
	"catbird/events/push"
	"catbird/internal/workload"
	"catbird/internal/workload/transcripts"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestEventsInACluster(t *testing.T) {
	t.Parallel()
	database := harness.Postgres(servers.Postgres(t))
	nodes := harness.StartCluster(t, servers.Redis(t), func(c *config.Config) {
		database(c)
		c.Policy.RemovePolicy = config.RemoveMember
	}, "a", "b")
	client := func() *catbird.Client { return harness.Client(t, nil, nodes[0].URL, nodes[1].URL) }

	t.Run("deleteSession ends the subscriptions of that session", func(t *testing.T) {
		phone, laptop := client(), client()
		g := harness.NewAcceptedGroup(t, laptop, 2)
		did := g.Members[0]
		ended := []*harness.Subscriber{harness.Subscribe(t, phone, did), harness.Subscribe(t, phone, did)} // one at each node
		kept := harness.Subscribe(t, laptop, did)
		if err := phone.As(did).DeleteSession(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, s := range ended {
			if e, open := s.Next(); open {
				t.Errorf("received %+v", e)
			}
		}
		send(t, laptop, g, "hello")
		kept.Await(catbird.EventMessage)
	})

	t.Run("no messages before the member accepts", func(t *testing.T) {
		api := client()
		g := harness.NewGroup(t, api, 3)
		accepts, replies := harness.Subscribe(t, api, g.Members[1]), harness.Subscribe(t, api, g.Members[2])
		observers := []*harness.Subscriber{harness.Subscribe(t, api, g.Members[0]), harness.Subscribe(t, api, g.Members[0])}
		send(t, api, g, "unwanted")
		for _, s := range observers { // both nodes have handled it
			s.Await(catbird.EventMessage)
		}
		if err := api.As(g.Members[1]).AcceptConvo(t.Context(), g.ID); err != nil {
			t.Fatal(err)
		}
		expectKinds(t, accepts, catbird.EventConvo, catbird.EventChanged)
		if _, err := api.As(g.Members[2]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("hi")}); err != nil {
			t.Fatal(err)
		}
		expectKinds(t, accepts, catbird.EventMessage)
		expectKinds(t, replies, catbird.EventConvo, catbird.EventChanged, catbird.EventMessage)
	})

	t.Run("devices are announced, and removed ones disconnected", func(t *testing.T) {
		api, phone := client(), harness.Client(t, func(c *catbird.Config) { c.DeviceID = "phone" }, nodes[1].URL)
		g := harness.NewGroup(t, api, 2)
		did := g.Members[1]
		other, lost := harness.Subscribe(t, api, g.Members[0]), harness.Subscribe(t, phone, did)
		if _, err := phone.As(did).PublishKeyPackages(t.Context(), nil, false); err != nil {
			t.Fatal(err)
		}
		expectKinds(t, other, catbird.EventConvo)
		expectKinds(t, lost, catbird.EventConvo)
		if err := api.As(did).RemoveDevice(t.Context(), "phone"); err != nil {
			t.Fatal(err)
		}
		expectKinds(t, other, catbird.EventConvo)
		if e, open := lost.Next(); open {
			t.Errorf("the removed device received %+v", e)
		}
	})

	for _, recorded := range []*transcripts.Transcript{transcripts.Small(), transcripts.Large()} {
		t.Run("members of "+recorded.Name+" receive every message as an event", func(t *testing.T) { replayWithEvents(t, client(), recorded.Unique()) })
	}
}

func expectKinds(t *testing.T, s *harness.Subscriber, kinds ...string) {
	t.Helper()
	for _, want := range kinds {
		if e, _ := s.Next(); e.Kind != want {
			t.Fatalf("received %+v, want %s", e, want)
		}
	}
}

// replayWithEvents replays an MLS group. After each step, every member must receive the recorded
// bytes as its next message event.
func replayWithEvents(t *testing.T, api *catbird.Client, group *transcripts.Transcript) {
	all, members := map[string]*harness.Subscriber{}, map[string]*harness.Subscriber{}
	for _, p := range group.Accounts {
		all[p.DID] = harness.Subscribe(t, api, p.DID)
	}
	receive := func(step transcripts.Step) {
		for did, s := range members {
			if e := s.Await(catbird.EventMessage); !bytes.Equal(*e.Message.Ciphertext, slices.Concat(step.Commit, step.Ciphertext)) {
				t.Fatalf("%s received seq %d instead of the %s by %s", did, e.Message.Seq, step.Op, step.By)
			}
		}
		switch step.Op {
		case transcripts.CreateConvo:
			members[step.By] = all[step.By]
			all[step.By].Await(catbird.EventConvo)
		case transcripts.AddMembers:
			for _, did := range step.DIDs {
				members[did] = all[did]
				all[did].Await(catbird.EventChanged) // the member has accepted
			}
		case transcripts.LeaveConvo:
			delete(members, cmp.Or(step.TargetDID, step.By))
		}
	}
	err := workload.NewReplay(workload.NewLedger(), api, group).Play(t.Context(), func(_ context.Context, next, _ int) error {
		if next > 0 {
			receive(group.Steps[next-1])
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	receive(group.Steps[len(group.Steps)-1])
}

// The subscriber's node keeps its connection to Redis, so only the writer can notice the loss.
func TestEventsLostByAnotherNodeAreAnnounced(t *testing.T) {
	t.Parallel()
	redis, err := url.Parse(servers.Redis(t))
	if err != nil {
		t.Fatal(err)
	}
	database := harness.Postgres(servers.Postgres(t))
	a := harness.Start(t, database, harness.InCluster("a", redis.String()))
	proxy := network.NewProxy(t, redis.Host)
	redis.Host = proxy.Addr()
	b := harness.Start(t, database, harness.InCluster("b", redis.String(), a.GossipAddr()))
	writer := harness.Client(t, nil, b.URL)
	g := harness.NewAcceptedGroup(t, writer, 2)
	local, remote := harness.Subscribe(t, writer, g.Members[0]), harness.Subscribe(t, harness.Client(t, nil, a.URL), g.Members[0])
	proxy.Cut()
	missed := send(t, writer, g, "missed")
	local.Await(catbird.EventMessage) // publishing has failed
	proxy.Restore()
	if e := remote.Await(catbird.EventChanged); e.LastSeq != missed.Seq {
		t.Errorf("announced seq %d, want %d", e.LastSeq, missed.Seq)
	}
}

// Only the writer's node is cut off from the cluster's Redis, and it stays so.
func TestWritesOfANodeWithoutRedisAreAnnounced(t *testing.T) {
	tier.More(t)
	t.Parallel()
	for _, fault := range []string{"no connection", "another server"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			admin, database := startOwnRedis(t), harness.Postgres(servers.Postgres(t))
			configureRedis(t, admin, "ACL", "SETUSER", "b", "on", ">hunter2", "~*", "&*", "+@all")
			a := harness.Start(t, database, harness.InCluster("a", "redis://"+admin.Options().Addr))
			redis := "redis://b:hunter2@" + admin.Options().Addr
			if fault == "another server" {
				redis = servers.Redis(t)
			}
			b := harness.Start(t, database, harness.InCluster("b", redis, a.GossipAddr()))
			writer := harness.Client(t, nil, b.URL)
			g := harness.NewAcceptedGroup(t, writer, 2)
			remote := harness.Subscribe(t, harness.Client(t, nil, a.URL), g.Members[0])
			configureRedis(t, admin, "ACL", "DELUSER", "b")
			for range 2 { // a comparison that the start of b has caused may find the first message
				missed := send(t, writer, g, "missed")
				if e := remote.Await(catbird.EventChanged); e.LastSeq != missed.Seq {
					t.Errorf("announced seq %d, want %d", e.LastSeq, missed.Seq)
				}
			}
		})
	}
}

func pushTo(url string) harness.Option {
	return func(c *config.Config) { c.Push.URL, c.Push.Secret = config.Secret(url), harness.ClusterSecret }
}

func TestPushWebhook(t *testing.T) {
	t.Parallel()
	verifier, err := standardwebhooks.NewWebhook(harness.ClusterSecret)
	if err != nil {
		t.Fatal(err)
	}
	var calls atomic.Int64
	var batch atomic.Pointer[[]push.Notification]
	webhook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1) == 1 {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		var in struct{ Notifications []push.Notification }
		body, err := io.ReadAll(r.Body)
		if err := errors.Join(err, verifier.Verify(body, r.Header), json.Unmarshal(body, &in)); err != nil {
			t.Error(err)
		}
		// Invitations also notify, if a slow machine accepts them late.
		if messages := slices.DeleteFunc(in.Notifications, func(n push.Notification) bool { return n.Invitation }); len(messages) > 0 {
			batch.Store(&messages)
		}
	}))
	t.Cleanup(webhook.Close)
	api := harness.Client(t, nil, harness.Start(t, harness.Postgres(servers.Postgres(t)), harness.Actors(true), pushTo(webhook.URL)).URL)
	g := harness.NewAcceptedGroup(t, api, 3)
	reader, nonReader := g.Members[1], g.Members[2]
	harness.Subscribe(t, api, nonReader) // a connection does not count as reading
	sent := send(t, api, g, "hello")
	harness.ReadLog(t, api, g.ID, reader)
	harness.Await(t, "the webhook", func() bool { return batch.Load() != nil })
	if got, want := *batch.Load(), []push.Notification{{DID: nonReader, ConvoID: g.ID, Seq: sent.Seq, Unread: 1}}; !slices.Equal(got, want) {
		t.Errorf("reported %+v, want %+v", got, want)
	}
}
