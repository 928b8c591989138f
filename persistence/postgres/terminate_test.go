package postgres

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"catbird/persistence"
	"catbird/test/servers"
)

// acquireConn returns a connection of s that stays in use, without an open transaction,
// which the server would end after a second.
func acquireConn(t *testing.T, s *Store) *pgxpool.Conn {
	t.Helper()
	conn, err := s.main.acquire(timeout(t))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Release)
	return conn
}

// terminated reports whether the server has closed conn.
func terminated(t *testing.T, conn *pgx.Conn) bool {
	t.Helper()
	_, err := conn.Exec(timeout(t), "SELECT 1")
	return err != nil
}

func TestEndStalledSessionTerminatesConnections(t *testing.T) {
	url := servers.Postgres(t)
	legacy := connect(t, url)
	run(t, legacy, "SET application_name = 'catbird'")
	observer, stalled, renewed := prepare(t, url), prepare(t, url), prepare(t, url)
	session(t, observer)
	// The reply to renewed's first StartSession was lost, so it started a second session.
	lost, _ := session(t, renewed), session(t, renewed)
	ended := session(t, stalled)
	observerConn, stalledConn, renewedConn := acquireConn(t, observer), acquireConn(t, stalled), acquireConn(t, renewed)

	if ok, err := observer.EndStalledSession(timeout(t), ended, 1); ok || err != nil {
		t.Fatalf("end a session with a different counter: got %v, %v; want false", ok, err)
	}
	if terminated(t, stalledConn.Conn()) {
		t.Fatal("connections of a live session were terminated")
	}
	for _, id := range []string{lost, ended} {
		if ok, err := observer.EndStalledSession(timeout(t), id, 0); !ok || err != nil {
			t.Fatalf("end a stalled session: got %v, %v; want true", ok, err)
		}
	}
	if !terminated(t, stalledConn.Conn()) {
		t.Error("the connections of the ended session are still open")
	}
	for name, conn := range map[string]*pgx.Conn{"the node that ended the session": observerConn.Conn(), "a process with a live session": renewedConn.Conn(), "the legacy server": legacy} {
		if terminated(t, conn) {
			t.Errorf("a connection of %s was terminated", name)
		}
	}

	// The process has reconnected, but not yet started a new session.
	again := acquireConn(t, stalled)
	observer.terminateEnded(timeout(t), observer.main)
	if terminated(t, again.Conn()) {
		t.Error("a new connection was terminated")
	}
}

// A node may crash after it has ended a session and before it has terminated the
// connections.
func TestDeleteExpiredTerminatesConnections(t *testing.T) {
	url := servers.Postgres(t)
	other, stopped := prepare(t, url), prepare(t, url)
	id := session(t, stopped)
	conn := acquireConn(t, stopped)
	run(t, conn.Conn(), "SELECT pg_advisory_lock($1)", int64(cleanupLock))
	if err := other.EndSession(timeout(t), id); err != nil {
		t.Fatal(err)
	}
	if _, err := other.DeleteExpired(timeout(t), persistence.Retention{Sessions: time.Hour}, 0); err != nil {
		t.Fatal(err)
	}
	if !terminated(t, conn.Conn()) {
		t.Error("the connection of the ended session is still open")
	}
}

func TestApplicationNameIsUnique(t *testing.T) {
	url := servers.Postgres(t)
	for name, want := range map[string]string{
		"": "catbird-", "chat-eu": "chat-eu-", "Übersicht": "?bersicht-", strings.Repeat("x", 80): strings.Repeat("x", 36) + "-",
	} {
		namedURL := url
		if name != "" {
			namedURL += "&application_name=" + name
		}
		seen := map[string]bool{}
		for range 2 {
			s := prepare(t, namedURL)
			conn := acquireConn(t, s)
			got := value[string](t, conn.Conn(), "SELECT application_name FROM pg_stat_activity WHERE pid = pg_backend_pid()")
			if !strings.HasPrefix(got, want) || got != s.applicationName() || seen[got] {
				t.Errorf("application_name=%q: got %q, want %q and a unique suffix", name, got, want)
			}
			seen[got] = true
		}
	}
}

func TestTransactionTimeout(t *testing.T) {
	s, _ := newStore(t)
	conn := acquireConn(t, s).Conn()
	want := ""
	if value[int](t, conn, "SELECT current_setting('server_version_num')::int") >= 170000 {
		want = "1min"
	}
	if got := value[string](t, conn, "SELECT coalesce(current_setting('transaction_timeout', true), '')"); got != want {
		t.Errorf("transaction_timeout is %q, want %q", got, want)
	}
}
