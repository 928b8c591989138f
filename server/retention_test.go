package server_test

import (
	"fmt"
	"testing"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/persistence"
	"catbird/server/config"
	"catbird/test/harness"
)

func keeping(retention time.Duration) harness.Option {
	return func(c *config.Config) { c.Policy.MessageRetention = &retention }
}

func TestARetryIsStoredOnceAfterTheRetentionHasChanged(t *testing.T) {
	for _, change := range [][2]time.Duration{{conversation.LongRetention, time.Hour}, {time.Hour, conversation.LongRetention}, {time.Hour, time.Hour}} {
		t.Run(fmt.Sprint(change), func(t *testing.T) {
			harness.ForEachCombination(t, func(t *testing.T, node harness.Option) {
				first := harness.Start(t, node, keeping(change[0]))
				client := harness.Client(t, nil, first.URL)
				g := harness.NewGroup(t, client, 2)
				message := catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("once"), IdempotencyKey: "key"}
				sent, err := client.As(g.Members[0]).SendMessage(t.Context(), message)
				if err != nil {
					t.Fatal(err)
				}
				if err := first.Server.Stop(t.Context()); err != nil {
					t.Fatal(err)
				}

				sender := harness.Client(t, nil, harness.Start(t, node, keeping(change[1])).URL).As(g.Members[0])
				if again, err := sender.SendMessage(t.Context(), message); err != nil || again.Seq != sent.Seq {
					t.Errorf("the retry got %+v, %v; want %+v", again, err, sent)
				}
				message.Ciphertext = []byte("another")
				if _, err := sender.SendMessage(t.Context(), message); catbird.NameOf(err) != conversation.IdempotencyConflict {
					t.Errorf("another message with the same key: got %v", err)
				}
			})
		})
	}
}

func TestTheDefaultIsAYearAndTheNodeReportsItsGrowth(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		n := harness.Start(t, database)
		operator, client := n.Admin(t), harness.Client(t, nil, n.URL)
		if service, err := operator.Service(t.Context()); err != nil || service.RetentionSeconds != 365*86400 || service.Evictable != service.Embedded {
			t.Errorf("got %+v, %v; want a year, in which only the embedded database evicts", service, err)
		}
		if !n.Logged("MESSAGE_RETENTION=30d") {
			t.Error("the log does not say how to keep 30 days")
		}
		const count, size = 3, 10_000
		g := harness.NewGroup(t, client, 2)
		for range count {
			if _, err := client.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: make([]byte, size)}); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := operator.Growth(t.Context()); err != nil || got.DailyBytes != count*(size+persistence.EntryOverhead) {
			t.Errorf("after %d messages of %d bytes: got %+v, %v", count, size, got, err)
		}
	})
}
