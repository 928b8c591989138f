package session

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"catbird/persistence"
	"catbird/test/fakestore"
)

// addAbandonedSession inserts a session that is never renewed.
func addAbandonedSession(t *testing.T, store *fakestore.Store, id string, d time.Duration) {
	t.Helper()
	if err := store.StartSession(t.Context(), persistence.Session{ID: id, Node: "gone", TTL: d}); err != nil {
		t.Fatal(err)
	}
}

// A session that is not renewed is ended after its own TTL: not earlier, and not much later.
func TestExpiredSessionIsEnded(t *testing.T) {
	for _, d := range []time.Duration{2 * time.Second, 20 * time.Second} {
		t.Run(d.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := newStore(t)
				m := startManager(t, store, "a")
				addAbandonedSession(t, store, "dead", d)
				advance(d - 1)
				if len(store.Sessions()) != 2 {
					t.Fatal("ended before its TTL had passed")
				}
				advance(2*pollInterval + 1)
				if live := store.Sessions(); !slices.Equal(live, []string{m.Current().ID()}) {
					t.Errorf("live sessions %v, want only this node's", live)
				}
			})
		})
	}
}

// The TTL counts from the response that showed the last renewal, so a slow response ends no session early.
func TestExpiryCountsFromTheResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		startManager(t, store, "a")
		addAbandonedSession(t, store, "dead", 2*time.Second)
		var n atomic.Int64
		var replied time.Time
		store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.LiveSessions && n.Add(1) == 1 {
				replied = time.Now().Add(900 * time.Millisecond)
				return fakestore.Fault{After: 900 * time.Millisecond}
			}
			return fakestore.Fault{}
		})
		advance(pollInterval)
		advance(time.Until(replied) + 2*time.Second - 1)
		if len(store.Sessions()) != 2 {
			t.Error("ended before its TTL had passed since the response")
		}
	})
}

// A session that is renewed just before another node ends it stays alive.
func TestLastMomentRenewalKeepsTheSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		startManager(t, store, "a")
		addAbandonedSession(t, store, "slow", time.Second)
		tries := 0
		store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.EndStalledSession {
				tries++
				if err := store.RenewSession(t.Context(), c.Session); err != nil {
					t.Error(err)
				}
			}
			return fakestore.Fault{}
		})
		advance(10 * time.Second)
		if !slices.Contains(store.Sessions(), "slow") {
			t.Error("ended although it had renewed")
		}
		if tries < 3 || tries > 10 {
			t.Errorf("%d attempts to end it in 10 s, want about one per TTL", tries)
		}
	})
}

// A node that cannot renew its session does not end it. Another node does.
func TestOwnSessionIsEndedByOthersOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		m := startManager(t, store, "a")
		own := m.Current()
		store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.RenewSession && c.Session == own.ID() {
				return fakestore.Fault{Kind: fakestore.RequestLost}
			}
			return fakestore.Fault{}
		})
		advance(time.Minute)
		if m.Current() != own || store.Calls(fakestore.EndStalledSession) != 0 {
			t.Error("a node ended its own session")
		}
		other := startManager(t, store, "b")
		advance(ttl + 2*pollInterval)
		if live := store.Sessions(); !slices.Equal(live, []string{other.Current().ID()}) {
			t.Errorf("live sessions %v, want the other node's", live)
		}
		store.SetFaults(nil)
		advance(ttl)
		if s := m.Current(); s == nil || s == own || !s.Trusted(time.Now()) {
			t.Error("the node did not start a new session")
		}
	})
}

// If the response to the start of a session is lost, the manager starts another one, and the first expires.
func TestLostResponseToSessionStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		var n atomic.Int64
		store.SetFaults(func(c fakestore.Call) fakestore.Fault {
			if c.Op == fakestore.StartSession && n.Add(1) == 1 {
				return fakestore.Fault{Kind: fakestore.RunsLater, Before: time.Second}
			}
			return fakestore.Fault{}
		})
		m := startManager(t, store, "a")
		advance(time.Second)
		if len(store.Sessions()) != 2 {
			t.Fatalf("live sessions %v, want two", store.Sessions())
		}
		advance(ttl + 2*pollInterval)
		if live := store.Sessions(); !slices.Equal(live, []string{m.Current().ID()}) {
			t.Errorf("live sessions %v, want one", live)
		}
	})
}

// An outage of the database ends only the sessions of nodes that stopped during it.
func TestOutageEndsNoLiveSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		a, b := startManager(t, store, "a"), startManager(t, store, "b")
		addAbandonedSession(t, store, "dead", ttl)
		sa, sb := a.Current(), b.Current()
		advance(time.Second)
		store.SetFaults(outage)
		advance(30 * time.Second)
		if sa.Trusted(time.Now()) || sb.Trusted(time.Now()) {
			t.Error("trusted without renewals")
		}
		// Reads succeed before renewals.
		store.SetFaults(faultFor(fakestore.RenewSession, fakestore.Fault{Before: time.Second}))
		advance(2 * time.Second)
		if a.Current() != sa || b.Current() != sb || !sa.Trusted(time.Now()) || !sb.Trusted(time.Now()) {
			t.Error("a session did not survive")
		}
		advance(ttl - time.Second)
		if slices.Contains(store.Sessions(), "dead") {
			t.Error("the session of the stopped node was not ended")
		}
		if a.Current() != sa || b.Current() != sb {
			t.Error("a live session was ended after the outage")
		}
	})
}

// Reads that keep failing delay the end of an expired session once, not forever.
func TestFailingReadsDelayExpiryOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		startManager(t, store, "a")
		addAbandonedSession(t, store, "dead", ttl)
		begin := time.Now()
		store.SetFaults(func(c fakestore.Call) fakestore.Fault { // one read succeeds every 3 s
			if c.Op == fakestore.LiveSessions && time.Since(begin)%(3*time.Second) > pollInterval {
				return outage(c)
			}
			return fakestore.Fault{}
		})
		advance(3 * ttl)
		if slices.Contains(store.Sessions(), "dead") {
			t.Error("the session of the stopped node was not ended")
		}
	})
}

// With hundreds of nodes, sessions are read frequently only while one is overdue.
func TestSlowPollingWithManySessions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		startManager(t, store, "a")
		for i := range manySessions {
			addAbandonedSession(t, store, fmt.Sprint("n", i), ttl)
		}
		renewAll := func(rounds int) {
			for range rounds {
				for i := range manySessions {
					if err := store.RenewSession(t.Context(), fmt.Sprint("n", i)); err != nil {
						t.Fatal(err)
					}
				}
				advance(ttl / 3)
			}
		}
		renewAll(3)
		before := store.Calls(fakestore.LiveSessions)
		renewAll(6) // 10 s
		if n := store.Calls(fakestore.LiveSessions) - before; n < 8 || n > 12 {
			t.Errorf("%d reads in 10 s without overdue sessions, want about 10", n)
		}
		addAbandonedSession(t, store, "dead", ttl)
		renewAll(4) // 6.7 s, of which it is overdue for more than 2
		if slices.Contains(store.Sessions(), "dead") {
			t.Error("the session was not ended within its TTL and a second")
		}
	})
}

// Whatever the phases of the renewals, few reads observe them as early as a read in every pollInterval would.
func TestReadsFollowTheRenewals(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	upTo := func(d time.Duration) time.Duration { return time.Duration(rnd.Int64N(int64(d))) }
	for range 30 {
		synctest.Test(t, func(t *testing.T) {
			store := newStore(t)
			var nodes []*Manager
			for _, name := range []string{"a", "b", "c"} {
				nodes = append(nodes, startManager(t, store, name))
				advance(upTo(ttl))
			}
			advance(ttl)
			before := store.Calls(fakestore.LiveSessions)
			advance(30 * time.Second)
			if n := (store.Calls(fakestore.LiveSessions) - before) / len(nodes); n > 65 {
				t.Errorf("%d reads of each node in 30 s, want about two a second", n)
			}
			nodes[1].Kill() // only a observes c
			advance(upTo(ttl))
			dead, age := nodes[2].Current().ID(), nodes[2].SinceRenewal()
			nodes[2].Kill()
			advance(ttl - age - 1)
			if !slices.Contains(store.Sessions(), dead) {
				t.Error("ended before its TTL had passed")
			}
			advance(pollInterval + 1)
			if slices.Contains(store.Sessions(), dead) {
				t.Error("not ended within its TTL and one pollInterval")
			}
		})
	}
}

// A caller that waits for a renewal learns of the next one, although reads are rare.
func TestRenewedSinceFindsTheNextRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		a, b := startManager(t, store, "a"), startManager(t, store, "b")
		for lead := 2 * pollInterval; lead < ttl/3; lead += pollInterval / 2 {
			advance(2 * ttl)
			advance(2*(ttl/3) - b.SinceRenewal() - lead)
			since := time.Now()
			advance(1)
			a.RenewedSince(b.Current().ID(), since)
			advance(lead + pollInterval)
			if !a.RenewedSince(b.Current().ID(), since) {
				t.Errorf("the renewal after %v was not observed", lead)
			}
		}
	})
}

func TestRenewedSince(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore(t)
		m := startManager(t, store, "a")
		addAbandonedSession(t, store, "other", time.Hour)
		begin := time.Now()
		advance(time.Second)
		if m.RenewedSince("other", begin) || m.RenewedSince("nobody", begin) {
			t.Error("a session without renewals counts as renewed")
		}
		if err := store.RenewSession(t.Context(), "other"); err != nil {
			t.Fatal(err)
		}
		advance(pollInterval)
		if !m.RenewedSince("other", begin) {
			t.Error("a renewal was not detected")
		}
		if m.RenewedSince("other", time.Now()) {
			t.Error("an earlier renewal counts as a new one")
		}
		if err := store.RenewSession(t.Context(), "other"); err != nil {
			t.Fatal(err)
		}
		since := time.Now() // just after the renewal, which is detected later
		advance(time.Second)
		if m.RenewedSince("other", since) {
			t.Error("an earlier renewal that was detected late counts as a new one")
		}
	})
}
