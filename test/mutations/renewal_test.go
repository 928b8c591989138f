package mutations

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"catbird/actor"
	"catbird/cluster/session"
	"catbird/test/fakestore"
)

const (
	sessionTTL = 5 * time.Second
	// endDelay is how long the statement that ends a session takes to arrive. A
	// node attempts several renewals in that time.
	endDelay = time.Second
)

// TestEndingARenewedSessionIsDetected lets a session stall until another node
// decides to end it. The session is renewed before that statement arrives.
func TestEndingARenewedSessionIsDetected(t *testing.T) {
	for _, m := range []mutation{"", endRenewedSession} {
		synctest.Test(t, func(t *testing.T) {
			db := inMemory(t)
			mem := db.store.(*fakestore.Store)
			c := newCluster(t, db, m)
			func() {
				defer c.stop()
				a, b := c.startWithManagedSession(t, "a"), c.startWithManagedSession(t, "b")
				a.readEpoch(alice)
				f := &renewalFaults{session: a.session(), ending: make(chan struct{})}
				mem.SetFaults(f.next)
				defer mem.SetFaults(nil)
				<-f.ending
				<-time.After(2 * endDelay)
				a.readEpoch(alice)
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				b.execute(ctx, alice, commit("commit")) // times out while a owns the conversation
				b.readEpoch(alice)
				a.readEpoch(alice)
			}()
			checkDetected(t, c, true)
		})
	}
}

// startWithManagedSession starts a node whose session is renewed as in production.
func (c *testCluster) startWithManagedSession(t *testing.T, name string) *node {
	t.Helper()
	manager := session.NewManager(session.Config{Store: c.mutated, Node: name, TTL: sessionTTL, Logger: slog.New(slog.DiscardHandler)})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := manager.Stop(ctx); err != nil {
			t.Errorf("stopping the session of %s: %v", name, err)
		}
	})
	if err := manager.Start(t.Context()); err != nil {
		t.Fatal(err)
	}
	return c.start(name, managedSessions{manager}, true)
}

type managedSessions struct{ *session.Manager }

func (s managedSessions) Current() actor.Session {
	if current := s.Manager.Current(); current != nil {
		return current
	}
	return nil // a nil *session.Session in the interface would not equal nil
}

// renewalFaults lose every renewal of a session except one, which succeeds while
// the statement that ends the session is delayed.
type renewalFaults struct {
	session string
	ending  chan struct{} // closed when another node ends the session

	mu      sync.Mutex
	ended   bool
	renewed bool
}

func (f *renewalFaults) next(c fakestore.Call) fakestore.Fault {
	if c.Session != f.session {
		return fakestore.Fault{}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	switch c.Op {
	case fakestore.RenewSession:
		if !f.ended || f.renewed {
			return fakestore.Fault{Kind: fakestore.RequestLost}
		}
		f.renewed = true
	case fakestore.EndStalledSession, fakestore.EndSession:
		if !f.ended {
			f.ended = true
			close(f.ending)
			return fakestore.Fault{Before: endDelay}
		}
	}
	return fakestore.Fault{}
}
