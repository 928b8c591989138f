package redis

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"go.uber.org/goleak"

	"catbird/persistence"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testTimeout limits each wait. It is long because the machine may be busy.
const testTimeout = 30 * time.Second

var discard = slog.New(slog.DiscardHandler)

func newClient(t *testing.T, url string) *Client {
	t.Helper()
	return newClientWith(t, Config{URL: url, CallTimeout: 20 * time.Second})
}

func newClientWith(t *testing.T, cfg Config) *Client {
	t.Helper()
	cfg.Logger = discard
	c, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return c
}

func timeout(t testing.TB) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	t.Cleanup(cancel)
	return ctx
}

// waitFor polls condition until it returns true.
func waitFor(t *testing.T, what string, condition func() bool) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	limit := time.After(testTimeout)
	for !condition() {
		select {
		case <-tick.C:
		case <-limit:
			t.Fatalf("timed out after %v waiting until %s", testTimeout, what)
		}
	}
}

// ownerOn returns an owner without a fence. Its session is named after the node.
func ownerOn(node string) persistence.Owner {
	return persistence.Owner{Session: "session-of-" + node, Node: node, Address: node + ":8081"}
}

func withFence(o persistence.Owner, fence int64) persistence.Owner {
	o.Fence = fence
	return o
}

func renewSession(t *testing.T, l *Leases, o persistence.Owner, ttl time.Duration) {
	t.Helper()
	if err := l.RenewSession(timeout(t), o.Session, o.Node, o.Address, ttl); err != nil {
		t.Fatal(err)
	}
}

// acquire checks that o acquires convo and that the resulting entry is want.
func acquire(t *testing.T, l *Leases, convo string, o persistence.Owner, expired string, want persistence.Owner) {
	t.Helper()
	if current, err := l.Acquire(timeout(t), []string{convo}, o, expired); err != nil || o.Session != want.Session || current[0] != want {
		t.Fatalf("%s acquires %s: %+v, %v; want %+v", o.Node, convo, current, err, want)
	}
}

// acquireFails checks that o does not acquire convo, which want owns.
func acquireFails(t *testing.T, l *Leases, convo string, o persistence.Owner, expired string, want persistence.Owner) {
	t.Helper()
	if current, err := l.Acquire(timeout(t), []string{convo}, o, expired); err != nil || o.Session == want.Session || current[0] != want {
		t.Fatalf("%s acquires %s: %+v, %v; want %+v to keep it", o.Node, convo, current, err, want)
	}
}

// setFence writes the fence of a claim of o.
func setFence(t *testing.T, l *Leases, convo string, o persistence.Owner, fence int64) {
	t.Helper()
	if err := l.SetFences(timeout(t), o, []persistence.Claim{{Convo: convo, Fence: fence}}); err != nil {
		t.Fatalf("fence %d of %s on %s: %v", fence, o.Node, convo, err)
	}
}

// expectOwner checks the entry of convo and whether its session is alive.
func expectOwner(t *testing.T, l *Leases, convo string, want persistence.Owner, wantAlive bool) {
	t.Helper()
	if owner, alive, err := l.Find(timeout(t), convo); err != nil || owner != want || alive != wantAlive {
		t.Fatalf("the owner of %s is %+v, alive %v, %v; want %+v, alive %v", convo, owner, alive, err, want, wantAlive)
	}
}

func expectNoOwner(t *testing.T, l *Leases, convo string) {
	t.Helper()
	expectOwner(t, l, convo, persistence.Owner{}, false)
}
