package push

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

func TestMentionsAreThrottledAndOutlastAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const deleted = 4
		var fails atomic.Bool
		b := &fakeBackend{}
		n := Start(Config{
			Store: b, Send: b.send, Logger: slog.New(slog.DiscardHandler),
			Settled: func(_ context.Context, muted []persistence.Recipient) ([]persistence.Recipient, error) {
				return muted, nil
			},
			Mentioned: func(_ context.Context, all []persistence.Mention) ([]persistence.Mention, error) {
				if fails.Swap(false) {
					return nil, errors.New("the database is down")
				}
				return slices.DeleteFunc(all, func(m persistence.Mention) bool { return m.Seq == deleted }), nil
			},
		})
		defer n.Stop(t.Context())
		n.AddMentions("a", 1, []string{"bob", "bob"})
		b.expect(t, 4*time.Second)
		b.expect(t, 2*time.Second, "bob:a:1")
		for _, seq := range []int64{3, 2, deleted} {
			n.AddMentions("a", seq, []string{"bob"})
		}
		b.expect(t, 8*time.Second)
		b.expect(t, 2*time.Second, "bob:a:3")
		fails.Store(true)
		n.AddMentions("a", 5, []string{"carol"})
		b.expect(t, 15*time.Second, "carol:a:5")
	})
}
