package lease

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"catbird/persistence"
	"catbird/persistence/redis"
	"catbird/test/fakestore"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const ttl = 5 * time.Second

// unreliableStore is a Store that can be flushed and become unreachable.
type unreliableStore struct {
	leases atomic.Pointer[fakestore.Leases] // nil while unreachable
}

func newStore() *unreliableStore {
	s := &unreliableStore{}
	s.flush()
	return s
}

func (s *unreliableStore) flush()      { s.leases.Store(fakestore.NewLeases()) }
func (s *unreliableStore) disconnect() { s.leases.Store(nil) }

// Up implements Store.
func (s *unreliableStore) Up() bool { return s.leases.Load() != nil }

// RenewSession implements Store.
func (s *unreliableStore) RenewSession(ctx context.Context, session, node, address string, ttl time.Duration) error {
	if l := s.leases.Load(); l != nil {
		return l.RenewSession(ctx, session, node, address, ttl)
	}
	return redis.ErrUnavailable
}

// EndSession implements Store.
func (s *unreliableStore) EndSession(ctx context.Context, session string) error {
	if l := s.leases.Load(); l != nil {
		return l.EndSession(ctx, session)
	}
	return redis.ErrUnavailable
}

// Acquire implements Store.
func (s *unreliableStore) Acquire(ctx context.Context, convos []string, owner persistence.Owner, expired string) ([]persistence.Owner, error) {
	if l := s.leases.Load(); l != nil {
		return l.Acquire(ctx, convos, owner, expired)
	}
	return nil, redis.ErrUnavailable
}

// SetFences implements Store.
func (s *unreliableStore) SetFences(ctx context.Context, owner persistence.Owner, claims []persistence.Claim) error {
	if l := s.leases.Load(); l != nil {
		return l.SetFences(ctx, owner, claims)
	}
	return redis.ErrUnavailable
}

// Find implements Store.
func (s *unreliableStore) Find(ctx context.Context, convo string) (persistence.Owner, bool, error) {
	if l := s.leases.Load(); l != nil {
		return l.Find(ctx, convo)
	}
	return persistence.Owner{}, false, redis.ErrUnavailable
}

// Release implements Store.
func (s *unreliableStore) Release(ctx context.Context, session string, convos []string) error {
	if l := s.leases.Load(); l != nil {
		return l.Release(ctx, session, convos)
	}
	return redis.ErrUnavailable
}

// Touch implements Store.
func (s *unreliableStore) Touch(ctx context.Context, session string, convos []string) error {
	if l := s.leases.Load(); l != nil {
		return l.Touch(ctx, session, convos)
	}
	return redis.ErrUnavailable
}

// newManager returns a manager of node a with session "s" and the given fences of
// claims by conversation.
func newManager(store Store, claims map[string]int64, sinceRenewal func() time.Duration) *Manager {
	return NewManager(ManagerConfig{
		Store: store, Node: "a", Address: func() string { return "a:8081" }, TTL: ttl,
		Session: func() string { return "s" }, SinceRenewal: sinceRenewal,
		Claims: func(yield func(string, string, int64) bool) {
			for convo, fence := range claims {
				if !yield(convo, "s", fence) {
					return
				}
			}
		},
		Logger: slog.New(slog.DiscardHandler),
	})
}

// advance advances virtual time by d.
func advance(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// A node that reaches Redis but not the database cannot serve its conversations.
// Its session must therefore expire in Redis no later than in the database.
func TestSessionExpiresWithDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore()
		var renewed atomic.Int64 // in Unix nanoseconds
		renew := func() { renewed.Store(time.Now().UnixNano()) }
		renew()
		m := newManager(store, nil, func() time.Duration { return time.Since(time.Unix(0, renewed.Load())) })
		alive := func() bool {
			// The session is alive if an entry that names it is.
			_, _ = store.Acquire(t.Context(), []string{"x"}, persistence.Owner{Session: "s", Node: "a"}, "")
			_, alive, err := store.Find(t.Context(), "x")
			return err == nil && alive
		}
		advance(time.Millisecond)
		m.Start()
		for range 40 {
			advance(ttl / 4)
			renew()
			if !alive() {
				t.Fatal("the session expired although the database accepts renewals")
			}
		}
		advance(ttl - time.Millisecond)
		if !alive() {
			t.Error("the session expired before the TTL")
		}
		advance(2 * time.Millisecond)
		if alive() {
			t.Error("the session is alive after the TTL")
		}
		advance(ttl)
		if alive() {
			t.Error("the session was renewed without the database")
		}
		renew()
		advance(200 * time.Millisecond)
		if !alive() {
			t.Error("the session was not renewed after the database returned")
		}
		if err := m.Stop(t.Context()); err != nil || alive() {
			t.Errorf("after Stop: alive %v, error %v", alive(), err)
		}
	})
}

// After Redis was flushed, replaced or unreachable, the manager restores the
// entries of all conversations in memory with their fences. Stop succeeds without Redis.
func TestEntriesAreRestored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore()
		claims := map[string]int64{"x": 3, "y": 7}
		m := newManager(store, claims, func() time.Duration { return 0 })
		m.Start()
		check := func(when string) {
			t.Helper()
			advance(2 * ttl)
			for convo, fence := range claims {
				want := persistence.Owner{Session: "s", Node: "a", Address: "a:8081", Fence: fence}
				if owner, alive, err := store.Find(t.Context(), convo); err != nil || !alive || owner != want {
					t.Errorf("%s: the owner of %s is %+v, alive %v, error %v; want %+v", when, convo, owner, alive, err, want)
				}
			}
		}
		check("after the start")
		store.flush()
		check("after a flush")
		store.disconnect()
		advance(2 * ttl)
		store.flush()
		check("after an outage")
		store.disconnect()
		advance(time.Second)
		if err := m.Stop(t.Context()); err != nil {
			t.Errorf("Stop without Redis: %v", err)
		}
	})
}

// Acquire returns the owner only if another live session owns the conversation.
func TestAcquire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore()
		m := newManager(store, nil, func() time.Duration { return 0 })
		other := persistence.Owner{Session: "t", Node: "b", Address: "b:8081"}
		if _, err := store.Acquire(t.Context(), []string{"x", "y"}, other, ""); err != nil {
			t.Fatal(err)
		}
		if err := store.RenewSession(t.Context(), "t", "b", "b:8081", ttl); err != nil {
			t.Fatal(err)
		}
		held, err := m.Acquire(t.Context(), "s", []string{"new", "x"})
		if err != nil || len(held) != 1 || held["x"] != other {
			t.Errorf("one conversation without owner and one of a live session: %+v, %v", held, err)
		}
		advance(ttl)
		if held, err := m.Acquire(t.Context(), "s", []string{"y"}); err != nil || len(held) != 0 {
			t.Errorf("a conversation of an expired session: %+v, %v", held, err)
		}
		store.disconnect()
		if _, err := m.Acquire(t.Context(), "s", []string{"x"}); err == nil {
			t.Error("no error without Redis")
		}
	})
}

// The manager writes fences and releases in the order in which they were reported.
func TestUpdatesKeepTheirOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newStore()
		m := newManager(store, nil, func() time.Duration { return 0 })
		for fence := range int64(10) {
			m.Claimed("s", []persistence.Claim{{Convo: "x", Fence: fence + 1}, {Convo: "y", Fence: fence + 1}})
			m.Release("s", []string{"x"})
		}
		m.Start()
		synctest.Wait()
		if owner, _, _ := store.Find(t.Context(), "x"); owner != (persistence.Owner{}) {
			t.Errorf("a released conversation has the owner %+v, want none", owner)
		}
		if owner, _, _ := store.Find(t.Context(), "y"); owner.Session != "s" || owner.Fence != 10 {
			t.Errorf("a claimed conversation has the owner %+v", owner)
		}
		if err := m.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	})
}
