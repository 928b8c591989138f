package session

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
	"catbird/test/fakestore"
)

const ttl = 5 * time.Second

// newStore returns a store. Cleanup waits for its delayed statements.
func newStore(t *testing.T) *fakestore.Store {
	store := fakestore.New()
	t.Cleanup(store.Wait)
	return store
}

// advance advances virtual time by d.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// newTestManager returns a manager that has not started.
func newTestManager(store *fakestore.Store, node string) *Manager {
	return NewManager(Config{Store: store, Node: node, Address: node + ":8081", TTL: ttl, Logger: slog.New(slog.DiscardHandler)})
}

// startManager starts a manager and waits for its first session.
func startManager(t *testing.T, store *fakestore.Store, node string) *Manager {
	t.Helper()
	m := newTestManager(store, node)
	start(t, m)
	return m
}

func start(t *testing.T, m *Manager) {
	t.Helper()
	t.Cleanup(func() {
		if err := m.Stop(context.Background()); err != nil && !errors.Is(err, persistence.ErrUnavailable) {
			t.Error(err)
		}
	})
	if err := m.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// faultFor injects a fault into the statements of one kind.
func faultFor(op fakestore.Op, f fakestore.Fault) func(fakestore.Call) fakestore.Fault {
	return func(c fakestore.Call) fakestore.Fault {
		if c.Op == op {
			return f
		}
		return fakestore.Fault{}
	}
}

// outage makes all statements fail: the database is unreachable.
func outage(fakestore.Call) fakestore.Fault { return fakestore.Fault{Kind: fakestore.Refused} }

// checkStaysTrusted checks that the session stays current and trusted for the duration d.
func checkStaysTrusted(t *testing.T, m *Manager, d time.Duration) {
	t.Helper()
	s := m.Current()
	for range d / (10 * time.Millisecond) {
		advance(10 * time.Millisecond)
		if m.Current() != s || !s.Trusted(time.Now()) {
			t.Fatal("the session is no longer trusted")
		}
	}
}

// A session is trusted from the time at which its renewal was sent, not from the response.
func TestTrustCountsFromTheRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		store.SetFaults(faultFor(fakestore.StartSession, fakestore.Fault{After: time.Second}))
		sent := time.Now()
		m := startManager(t, store, "a")
		store.SetFaults(faultFor(fakestore.RenewSession, fakestore.Fault{Kind: fakestore.RequestLost}))
		if since := time.Since(sent); since != time.Second {
			t.Fatalf("the response took %v, want %v", since, time.Second)
		}
		s := m.Current()
		advance(3*time.Second - 1)
		if !s.Trusted(time.Now()) {
			t.Error("not trusted just before 0.8 TTL after the request")
		}
		advance(1)
		if s.Trusted(time.Now()) {
			t.Error("still trusted 0.8 TTL after the request")
		}
		if m.Current() != s {
			t.Error("the session was dropped without a response")
		}
	})
}

func TestTrustCountsFromTheRequestOfARenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		m := startManager(t, store, "a")
		var sent time.Time
		store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			switch {
			case c.Op != fakestore.RenewSession:
				return fakestore.Fault{}
			case sent.IsZero(): // the first response is late, but in time
				sent = time.Now()
				return fakestore.Fault{After: time.Second}
			default:
				return fakestore.Fault{Kind: fakestore.RequestLost}
			}
		})
		s := m.Current()
		advance(ttl/3 + 1)
		advance(time.Until(sent.Add(4*time.Second)) - 1)
		if !s.Trusted(time.Now()) {
			t.Error("not trusted just before 0.8 TTL after the request")
		}
		advance(1)
		if s.Trusted(time.Now()) {
			t.Error("still trusted 0.8 TTL after the request")
		}
	})
}

// A session is renewed every third of its TTL. A slow response does not delay the next renewal.
func TestRenewalInterval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		m := startManager(t, store, "a")
		store.SetFaults(faultFor(fakestore.RenewSession, fakestore.Fault{After: 500 * time.Millisecond}))
		checkStaysTrusted(t, m, 9*time.Second)
		if n := store.Calls(fakestore.RenewSession); n != 5 {
			t.Errorf("%d renewals in 9 s, want 5 (after 1.7, 3.3, 5, 6.7 and 8.3 s)", n)
		}
	})
}

// One failed renewal does not interrupt the trust, however it fails.
func TestOneFailedRenewalHasNoEffect(t *testing.T) {
	for name, f := range map[string]fakestore.Fault{
		"response lost": {Kind: fakestore.ReplyLost},
		"request lost":  {Kind: fakestore.RequestLost},
		"hangs":         {Before: time.Hour, Kind: fakestore.RequestLost},
		"delayed":       {Before: time.Minute},
		"refused":       {Kind: fakestore.Refused, Err: errors.New("out of memory")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newStore(t)
				m := startManager(t, store, "a")
				var n atomic.Int64
				store.SetFaults(func(c fakestore.Call) fakestore.Fault {
					if c.Op == fakestore.RenewSession && n.Add(1) == 2 {
						return f
					}
					return fakestore.Fault{}
				})
				checkStaysTrusted(t, m, 10*time.Second)
				if n.Load() < 5 {
					t.Errorf("only %d renewals", n.Load())
				}
				if err := m.Stop(t.Context()); err != nil {
					t.Error(err)
				}
				store.Wait() // a delayed renewal must not revive the session
				if live := store.Sessions(); len(live) != 0 {
					t.Errorf("live sessions %v after Stop", live)
				}
			})
		})
	}
}

// When another node has ended the session, everything in memory is dropped and a new session begins.
func TestLostSessionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		m := newTestManager(store, "a")
		var lost []string
		m.OnLost(func(s *Session) {
			if s.Trusted(time.Now()) || m.Current() != nil {
				t.Error("the old session is still trusted in OnLost")
			}
			lost = append(lost, s.ID())
		})
		start(t, m)
		synctest.Wait()
		old := m.Current()
		if err := store.EndSession(t.Context(), old.ID()); err != nil {
			t.Fatal(err)
		}
		advance(ttl/3 + 1)
		now := m.Current()
		if old.Trusted(time.Now()) {
			t.Error("the old session is trusted")
		}
		if now == nil || now.ID() == old.ID() || !now.Trusted(time.Now()) {
			t.Fatalf("no new session: %v", now)
		}
		if !slices.Equal(lost, []string{old.ID()}) {
			t.Errorf("lost %v, want the old session", lost)
		}
		if live := store.Sessions(); !slices.Equal(live, []string{now.ID()}) {
			t.Errorf("live sessions %v, want the new one", live)
		}
	})
}

func TestStartWaitsForTheDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		store.SetFaults(outage)
		timedOut := newTestManager(store, "b")
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := timedOut.Start(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("Start without a database: %v, want %v", err, context.DeadlineExceeded)
		}
		if err := timedOut.Stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		m := newTestManager(store, "a")
		time.AfterFunc(time.Minute, func() {
			if m.Current() != nil {
				t.Error("there is a session")
			}
			store.SetFaults(nil)
		})
		start(t, m)
		if !m.Current().Trusted(time.Now()) {
			t.Error("the first session is not trusted")
		}
	})
}

// Release requests are passed to the callback once, and a slow callback does not delay the detection of
// failures.
func TestReleaseRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		m := newTestManager(store, "a")
		var got [][]string
		stuck := make(chan struct{})
		m.OnReleaseRequested(func(_ context.Context, convos []string) {
			got = append(got, convos)
			<-stuck
		})
		start(t, m)
		synctest.Wait()
		for _, convo := range []string{"x", "y"} {
			if err := store.RequestRelease(t.Context(), m.Current().ID(), convo); err != nil {
				t.Fatal(err)
			}
		}
		if err := store.RequestRelease(t.Context(), "another session", "z"); err != nil {
			t.Fatal(err)
		}
		advance(pollInterval)
		if len(got) != 1 || !slices.Equal(got[0], []string{"x", "y"}) {
			t.Fatalf("release requests for %v, want x and y", got)
		}
		before := store.Calls(fakestore.LiveSessions)
		advance(4 * slowPollInterval)
		if n := store.Calls(fakestore.LiveSessions) - before; n != 4 {
			t.Errorf("%d reads of the sessions during the callback, want 4", n)
		}
		close(stuck)
		advance(4 * slowPollInterval)
		if len(got) != 1 {
			t.Errorf("release requests were repeated: %v", got)
		}
		if n := store.Calls(fakestore.ReleaseRequests); n != 1 {
			t.Errorf("%d reads of the release requests, want only the one that found some", n)
		}
	})
}

// Stop ends the session, and nothing in memory is trusted afterwards.
func TestStopEndsTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		if err := newTestManager(store, "never started").Stop(t.Context()); err != nil {
			t.Error(err)
		}
		m := startManager(t, store, "a")
		s := m.Current()
		for range 2 {
			if err := m.Stop(t.Context()); err != nil {
				t.Error(err)
			}
		}
		if len(store.Sessions()) != 0 || m.Current() != nil || s.Trusted(time.Now()) {
			t.Error("the session still exists")
		}
		calls := store.Calls(fakestore.RenewSession) + store.Calls(fakestore.LiveSessions) + store.Calls(fakestore.StartSession)
		advance(time.Minute)
		if n := store.Calls(fakestore.RenewSession) + store.Calls(fakestore.LiveSessions) + store.Calls(fakestore.StartSession); n != calls {
			t.Error("the manager uses the database after Stop")
		}
	})
}

// Stop does not wait for the response to a renewal.
func TestStopDuringARenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		m := startManager(t, store, "a")
		store.SetFaults(faultFor(fakestore.RenewSession, fakestore.Fault{Before: time.Second}))
		advance(ttl/3 + time.Millisecond)
		begin := time.Now()
		if err := m.Stop(t.Context()); err != nil {
			t.Error(err)
		}
		if took := time.Since(begin); took != 0 {
			t.Errorf("Stop took %v, want 0", took)
		}
		store.Wait()
		if len(store.Sessions()) != 0 {
			t.Error("the session still exists")
		}
	})
}
