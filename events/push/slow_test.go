package push

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
)

// troubledStore delays or rejects each read that includes the conversation "bad".
type troubledStore struct {
	*fakeBackend
	delay     time.Duration
	recovered atomic.Bool
}

func (s *troubledStore) Unread(ctx context.Context, convos []string, seqs []int64) ([]persistence.UnreadCount, error) {
	if slices.Contains(convos, "bad") && !s.recovered.Load() {
		if s.delay == 0 {
			return nil, errors.New("rejected")
		}
		select {
		case <-time.After(s.delay):
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: %w", persistence.ErrUnavailable, ctx.Err())
		}
	}
	return s.fakeBackend.Unread(ctx, convos, seqs)
}

func TestOneConversationDoesNotDelayTheOthers(t *testing.T) {
	for name, delay := range map[string]time.Duration{"hanging": time.Hour, "rejected": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := &troubledStore{fakeBackend: &fakeBackend{}, delay: delay}
				n := Start(Config{Store: s, Send: s.send, Logger: slog.New(slog.DiscardHandler)})
				defer n.Stop(t.Context())
				sendToAll := func(seq int64) (want []string) {
					n.Add("bad", "alice", seq, time.Now())
					for i := range 250 {
						n.Add(fmt.Sprint(i), "alice", seq, time.Now())
						want = append(want, fmt.Sprintf("bob:%d:%d", i, seq))
					}
					return slices.Sorted(slices.Values(want))
				}
				// Those that share the first batches with it may have to wait until bob is no longer throttled.
				s.expect(t, readDelay+accountInterval+5*time.Second, sendToAll(1)...)
				for seq := int64(2); seq < 10; seq++ {
					s.expect(t, accountInterval)
					s.expect(t, readDelay+2*tick, sendToAll(seq)...)
				}
				s.recovered.Store(true)
				s.expect(t, time.Minute, "bob:bad:9")
				s.expect(t, readDelay+2*tick, append(sendToAll(10), "bob:bad:10")...)
			})
		})
	}
}

func TestSlowConversationIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &troubledStore{fakeBackend: &fakeBackend{}, delay: 4 * time.Second}
		n := Start(Config{Store: s, Send: s.send, Logger: slog.New(slog.DiscardHandler)})
		defer n.Stop(t.Context())
		n.Add("bad", "alice", 1, time.Now())
		s.expect(t, 3*time.Second)
		n.Add("bad", "alice", 2, time.Now()) // becomes due during the read in the background
		s.expect(t, 9*time.Second, "bob:bad:1")
		s.expect(t, time.Minute, "bob:bad:2")
	})
}
