package sqlite

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func openForTest(t *testing.T) *Store {
	t.Helper()
	s, err := Open(t.Context(), Config{Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Errorf("close: %v", err)
		}
	})
	if err := s.Prepare(t.Context()); err != nil {
		t.Fatal(err)
	}
	return s
}

func startSession(c *conn, id string) error {
	_, err := c.exec(`INSERT INTO catbird_sessions (id, node, address, ttl_ms, started_at) VALUES (?1, 'n', '', 1, 0)`, id)
	return err
}

func countSessions(t *testing.T, s *Store) int {
	t.Helper()
	all, err := s.LiveSessions(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return len(all)
}

// setDiskFull simulates a full disk by capping the size of the database, or lifts the cap.
func setDiskFull(c *conn, full bool) error {
	var pages int64
	if err := c.row("PRAGMA page_count").scan(&pages); err != nil {
		return err
	}
	if !full {
		pages = 1 << 30
	}
	return c.sc.QueryRowContext(background, fmt.Sprintf("PRAGMA max_page_count = %d", pages)).Scan(&pages)
}

func TestFullDisk(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	limit := func(on bool) {
		c, err := s.writers.acquire(t.Context(), false)
		if err != nil {
			t.Fatal(err)
		}
		defer s.writers.release(c)
		if err := setDiskFull(c, on); err != nil {
			t.Fatal(err)
		}
	}
	large := persistence.Session{ID: "large", Node: strings.Repeat("x", 1<<20)}
	limit(true)
	if err := s.StartSession(t.Context(), large); !errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("on a full disk: got error %v, want unavailable", err)
	}
	if n := countSessions(t, s); n != 0 {
		t.Fatalf("%d sessions, want 0", n)
	}
	limit(false)
	if err := s.StartSession(t.Context(), large); err != nil {
		t.Fatalf("with space again: %v", err)
	}
}

// A failed commit may have reached the disk, so its outcome is unknown. The next
// transaction works.
func TestFailedCommit(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	err := s.write(t.Context(), "break", func(c *conn) error {
		if _, err := c.exec("PRAGMA defer_foreign_keys = 1"); err != nil {
			return err
		}
		if err := startSession(c, "lost"); err != nil {
			return err
		}
		_, err := c.exec(`INSERT INTO members (convo_id, member_did, user_did, joined_at) VALUES ('nowhere', 'm', 'm', 0)`)
		return err
	})
	if !errors.Is(err, persistence.ErrOutcomeUnknown) || errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("got error %v, want outcome unknown", err)
	}
	if err := s.StartSession(t.Context(), persistence.Session{ID: "next"}); err != nil {
		t.Fatalf("the next transaction: %v", err)
	}
	if n := countSessions(t, s); n != 1 {
		t.Fatalf("%d sessions, want 1", n)
	}
}

func TestPanicRollsBack(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	func() {
		defer func() {
			if recover() == nil {
				t.Fatal("the panic was swallowed")
			}
		}()
		_ = s.write(t.Context(), "panic", func(c *conn) error {
			if err := startSession(c, "lost"); err != nil {
				t.Error(err)
			}
			panic("in a transaction")
		})
	}()
	if n := countSessions(t, s); n != 0 {
		t.Fatalf("%d sessions, want 0", n)
	}
	if err := s.StartSession(t.Context(), persistence.Session{ID: "next"}); err != nil {
		t.Fatalf("the next transaction: %v", err)
	}
}

// A transaction whose context is canceled before the commit stores nothing.
func TestCanceledBeforeCommit(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	ctx, cancel := context.WithCancel(t.Context())
	err := s.write(ctx, "cancel", func(c *conn) error {
		defer cancel()
		return startSession(c, "lost")
	})
	if !errors.Is(err, persistence.ErrUnavailable) || !errors.Is(err, context.Canceled) {
		t.Fatalf("got error %v, want unavailable for a canceled context", err)
	}
	if n := countSessions(t, s); n != 0 {
		t.Fatalf("%d sessions, want 0", n)
	}
}

func TestReadersCannotWrite(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	err := s.query(t.Context(), "write", func(c *conn) error { return startSession(c, "x") })
	if !errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("got error %v, want ErrUnavailable", err)
	}
}

// Renewals take precedence over other writes that have waited longer.
func TestRenewalsTakePrecedence(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	if err := s.StartSession(t.Context(), persistence.Session{ID: "mine"}); err != nil {
		t.Fatal(err)
	}
	held, err := s.writers.acquire(t.Context(), false)
	if err != nil {
		t.Fatal(err)
	}
	order := make(chan string, 2)
	go func() {
		if err := s.Unban(t.Context(), "did:plc:alice"); err != nil {
			t.Error(err)
		}
		order <- "write"
	}()
	awaitWaiters(t, s.writers, 1)
	go func() {
		if err := s.RenewSession(t.Context(), "mine"); err != nil {
			t.Error(err)
		}
		order <- "renewal"
	}()
	awaitWaiters(t, s.writers, 2)
	s.writers.release(held)
	if first := <-order; first != "renewal" {
		t.Errorf("the %s ran first, want the renewal", first)
	}
	<-order
}

func TestOneAppendAtATimeTakesPrecedence(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	held := mustAcquire(t, s.writers)
	var order []string // the one connection guards it
	var calls sync.WaitGroup
	for i, name := range []string{"write", "append", "second append"} {
		note := func(*conn) error { order = append(order, name); return nil }
		calls.Go(func() {
			var err error
			if name == "write" {
				err = s.write(t.Context(), name, note)
			} else {
				_, err = s.appendAll(t.Context(), make([]*conversation.WriteBatch, 1), func(c *conn, _ *conversation.WriteBatch) (persistence.AppendOutcome, error) {
					return persistence.Appended, note(c)
				})
			}
			if err != nil {
				t.Error(err)
			}
		})
		awaitWaiters(t, s.writers, int64(i+1))
	}
	s.writers.release(held)
	calls.Wait()
	if want := []string{"append", "write", "second append"}; !slices.Equal(order, want) {
		t.Errorf("got the order %q, want %q", order, want)
	}
}

// awaitWaiters waits until n calls have had to wait.
func awaitWaiters(t *testing.T, p *pool, n int64) {
	t.Helper()
	deadline := time.Now().Add(10 * time.Second)
	for ; p.stats().Waits < n; runtime.Gosched() {
		if time.Now().After(deadline) {
			t.Fatalf("got %d waiting calls, want %d", p.stats().Waits, n)
		}
	}
}

func TestWriteEachGivesWayToAnUrgentWrite(t *testing.T) {
	t.Parallel()
	s := openForTest(t)
	var order []string // the one connection guards it
	var urgent sync.WaitGroup
	refused := errors.New("refused")
	rest, err := writeEach(t.Context(), s, "each", []string{"a", "b", "c", "d"}, func(c *conn, id string) error {
		order = append(order, id)
		switch id {
		case "b":
			urgent.Go(func() {
				if err := s.writeUrgent(t.Context(), "urgent", func(*conn) error { order = append(order, "urgent"); return nil }); err != nil {
					t.Error(err)
				}
			})
			awaitWaiters(t, s.writers, 1)
		case "d":
			return refused
		}
		return startSession(c, id)
	})
	urgent.Wait()
	if want := []string{"a", "b", "urgent", "c", "d"}; !slices.Equal(order, want) {
		t.Errorf("got the order %v, want %v", order, want)
	}
	if n := countSessions(t, s); n != 2 || !errors.Is(err, refused) || !slices.Equal(rest, []string{"c", "d"}) {
		t.Errorf("%d are stored, and %v have failed with %v; want 2, and c and d", n, rest, err)
	}
}
