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

// carolsInvitation is an invitation to conversation "a".
type carolsInvitation struct{ at time.Time }

func (c carolsInvitation) Invitees(_ context.Context, windows []persistence.Window) (out []persistence.Invitee, _ error) {
	for _, w := range windows {
		if w.Convo == "a" && !c.at.Before(w.Since) && !c.at.After(w.Until) {
			out = append(out, persistence.Invitee{DID: "carol", Convo: "a"})
		}
	}
	return out, nil
}

func (c carolsInvitation) RecentInvitations(_ context.Context, since time.Time, _ int) ([]persistence.Window, error) {
	return []persistence.Window{{Convo: "a", Since: since, Until: c.at}}, nil
}

func TestInvitationIsReportedOnceAndNotEarly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &fakeBackend{}
		invitation := carolsInvitation{time.Now().Add(3 * time.Second)}
		n := Start(Config{Store: b, Invitations: invitation, Send: b.send, Logger: slog.New(slog.DiscardHandler)})
		defer n.Stop(t.Context())
		n.Add("a", "alice", 1, time.Now())
		b.expect(t, 3*time.Second)
		n.Add("a", "", 0, time.Now())
		b.expect(t, 3*time.Second, "bob:a:1")
		b.expect(t, 6*time.Second, "carol:a:0")
		n.Add("a", "alice", 2, time.Now())
		b.expect(t, time.Minute, "bob:a:2")
		if b.reads != 2 {
			t.Errorf("%d reads of unread counts, want one for each message", b.reads)
		}
	})
}

func TestInvitationsOfAKilledNodeAreReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &fakeCluster{since: map[string]time.Time{}, expires: map[string]time.Time{}}
		kill(c.start(t, session("first")))
		n := Start(Config{Store: c, Invitations: carolsInvitation{time.Now()}, Send: c.send, Logger: slog.New(slog.DiscardHandler)})
		r := StartRecovery(c, testTTL, n)
		defer r.Stop(t.Context())
		r.Begin(t.Context(), session("second"))
		c.expect(t, time.Minute, "carol:a:0")
	})
}

func TestNothingIsReadWhileNobodyHasSubscribed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &fakeBackend{}
		var wanted atomic.Bool
		n := Start(Config{Store: b, Wanted: wanted.Load, Send: b.send, Logger: slog.New(slog.DiscardHandler)})
		defer n.Stop(t.Context())
		n.Add("a", "alice", 1, time.Now())
		b.expect(t, time.Minute)
		if b.reads > 0 || n.waitingConvos() > 0 {
			t.Errorf("%d reads, and %d conversations in memory", b.reads, n.waitingConvos())
		}
		n.Add("a", "alice", 2, time.Now())
		wanted.Store(true)
		b.expect(t, time.Minute, "bob:a:2")
	})
}

func TestSlowBadgesAreLeftOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		totals := BadgeReader(func(ctx context.Context, _ []string) ([]persistence.Badge, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		}).Totals(t.Context(), []Notification{{DID: "bob"}})
		if totals.Of("bob") != nil || time.Since(start) != readPatience {
			t.Errorf("got %v after %v", totals, time.Since(start))
		}
	})
}
