package push

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

func TestWithdrawnMessagesAreNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &fakeBackend{}
		var newest atomic.Pointer[persistence.RecentMessage] // that has not been deleted
		latest := func(context.Context, []string, []int64) ([][]persistence.RecentMessage, error) {
			return [][]persistence.RecentMessage{{*newest.Load()}}, nil
		}
		n := Start(Config{Store: b, LatestMessages: latest, Send: b.send, Logger: slog.New(slog.DiscardHandler)})
		defer n.Stop(t.Context())
		send := func(seq int64) *persistence.RecentMessage {
			n.Add("a", "alice", seq, time.Now())
			return &persistence.RecentMessage{Convo: "a", Sender: "alice", Seq: seq, At: time.Now()}
		}

		first := send(1)
		send(2)
		newest.Store(first)
		b.expect(t, 6*time.Second, "bob:a:1")

		newest.Store(send(3))
		b.expect(t, 7*time.Second) // bob is throttled
		newest.Store(first)
		b.expect(t, time.Minute)

		newest.Store(send(4))
		b.expect(t, 6*time.Second, "bob:a:4")
	})
}
