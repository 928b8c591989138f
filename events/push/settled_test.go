package push

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

func TestThrottledNotificationsAreCheckedAgain(t *testing.T) {
	type recipients = []persistence.Recipient
	for name, c := range map[string]struct {
		settled func(context.Context, recipients) (recipients, error)
		want    []string
	}{
		"one conversation was muted": {
			func(_ context.Context, all recipients) (recipients, error) {
				return slices.DeleteFunc(all, func(r persistence.Recipient) bool { return r.Convo != "a" }), nil
			},
			[]string{"bob:b:1"},
		},
		"the database hangs": {
			func(ctx context.Context, _ recipients) (recipients, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			},
			[]string{"bob:a:2", "bob:b:1"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := &fakeBackend{}
				n := Start(Config{Store: b, Settled: c.settled, Send: b.send, Logger: slog.New(slog.DiscardHandler)})
				defer n.Stop(t.Context())
				n.Add("a", "alice", 1, time.Now())
				b.expect(t, 6*time.Second, "bob:a:1")
				n.Add("a", "alice", 2, time.Now())
				n.Add("b", "alice", 1, time.Now())
				b.expect(t, 12*time.Second, c.want...)
			})
		})
	}
}
