package postgres

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/persistence"
	"catbird/persistence/storetest"
	"catbird/test/servers"
	"catbird/test/tier"
)

func TestPgBouncerInSessionMode(t *testing.T) {
	tier.More(t)
	url := servers.Postgres(t)
	direct := connect(t, url)
	for _, hostile := range []string{"synchronous_commit = off", "default_transaction_isolation = serializable"} {
		run(t, direct, "ALTER DATABASE "+direct.Config().Database+" SET "+hostile)
	}
	pooled := servers.PgBouncer(t, url)
	s := prepare(t, pooled)
	newConvo(t, s, "aa", "did:plc:alice")

	t.Run("Settings", func(t *testing.T) {
		conn := acquireConn(t, s).Conn()
		for name, want := range map[string]string{
			"synchronous_commit": "on", "transaction_isolation": "read committed", "timezone": "UTC", "statement_timeout": "15s",
			"lock_timeout": "2s", "idle_in_transaction_session_timeout": "1s", "application_name": s.applicationName(),
		} {
			if got := value[string](t, conn, "SELECT current_setting($1)", name); got != want {
				t.Errorf("%s is %q, want %q", name, got, want)
			}
		}
	})

	t.Run("Cancel", func(t *testing.T) {
		conn := acquireConn(t, s).Conn()
		pid := value[int](t, conn, "SELECT pg_backend_pid()")
		const sleeping = "SELECT EXISTS (SELECT FROM pg_stat_activity WHERE pid = $1 AND wait_event = 'PgSleep')"
		run(t, conn, "SET statement_timeout = 0")
		ctx, cancel := context.WithCancel(timeout(t))
		var wg sync.WaitGroup
		defer wg.Wait()
		defer cancel()
		wg.Go(func() { _, _ = conn.Exec(ctx, "SELECT pg_sleep(600)") })
		awaitTrue(t, direct, sleeping, pid)
		cancel()
		awaitTrue(t, direct, "SELECT NOT ("+sleeping+")", pid)
	})

	t.Run("FrozenNode", func(t *testing.T) {
		frozen := prepare(t, pooled)
		id, conn := session(t, frozen), acquireConn(t, frozen).Conn()
		run(t, conn, "SELECT pg_advisory_lock($1)", int64(cleanupLock))
		if counts, err := s.DeleteExpired(timeout(t), persistence.Retention{Sessions: time.Hour}, 0); err != nil || !counts.Busy {
			t.Errorf("cleanup while another node has the lock: got %+v, %v; want Busy", counts, err)
		}
		if ended, err := s.EndStalledSession(timeout(t), id, 0); !ended || err != nil {
			t.Fatalf("end the session: got %v, %v; want true", ended, err)
		}
		awaitTrue(t, direct, "SELECT pg_try_advisory_xact_lock($1)", int64(cleanupLock))
		if !terminated(t, conn) {
			t.Error("the connection of the frozen node is still open")
		}
		execute(t, s, "aa", "did:plc:alice", message("x"))
	})
}

// awaitTrue repeats a query until it returns true.
func awaitTrue(t *testing.T, conn *pgx.Conn, sql string, args ...any) {
	t.Helper()
	ctx, tick := timeout(t), time.NewTicker(10*time.Millisecond)
	defer tick.Stop()
	for !value[bool](t, conn, sql, args...) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("timed out waiting for %s", sql)
		}
	}
}

func TestPgBouncerThatSharesConnectionsIsRefused(t *testing.T) {
	tier.More(t)
	url := servers.Postgres(t)
	for name, c := range map[string]struct {
		settings []string
		busy     bool
	}{
		"Transaction":   {settings: []string{"pool_mode = transaction"}},
		"Statement":     {settings: []string{"pool_mode = statement"}},
		"OneConnection": {settings: []string{"pool_mode = transaction", "default_pool_size = 1"}},
		"RoundRobin":    {settings: []string{"pool_mode = transaction", "server_round_robin = 1"}, busy: true},
		"Busy":          {settings: []string{"pool_mode = transaction"}, busy: true},
	} {
		t.Run(name, func(t *testing.T) {
			pooled := servers.PgBouncer(t, url, c.settings...)
			if c.busy {
				keepBusy(t, pooled)
			}
			s := openStore(t, pooled)
			wantSetupError(t, s.Prepare(timeout(t)), "transaction or statement mode", "pool_mode = session")
			wantSetupError(t, s.PrepareReadOnly(timeout(t)), "transaction or statement mode", "pool_mode = session")
			var got string
			err := connect(t, pooled).QueryRow(timeout(t), "SHOW plan_cache_mode", pgx.QueryExecModeExec).Scan(&got)
			if err != nil || got != "auto" {
				t.Errorf("another client of the pooler has plan_cache_mode %q, %v; want auto", got, err)
			}
		})
	}
}

// keepBusy sends statements on several connections until the test ends.
func keepBusy(t *testing.T, url string) {
	t.Helper()
	var wg sync.WaitGroup
	for range 4 {
		conn, ctx := connect(t, url), timeout(t)
		run(t, conn, "SELECT 1")
		wg.Go(func() {
			for t.Context().Err() == nil {
				if _, err := conn.Exec(ctx, "SELECT pg_sleep(0.001)"); err != nil {
					t.Errorf("another client of the pooler: %v", err)
					return
				}
			}
		})
	}
	t.Cleanup(wg.Wait)
}

func TestPgBouncerRefusesTheLogin(t *testing.T) {
	tier.More(t)
	pooled := servers.PgBouncer(t, servers.Postgres(t))
	for name, c := range map[string]struct{ url, cause, cure string }{
		"Password":  {pooled + "&password=wrong", "authentication failed", "password"},
		"Database":  {pooled + "&dbname=unknown", "unknown", "createdb"},
		"Parameter": {pooled + "&work_mem=8MB", "work_mem", "ALTER ROLE"},
	} {
		t.Run(name, func(t *testing.T) { wantSetupError(t, openStore(t, c.url).Prepare(timeout(t)), c.cause, c.cure) })
	}
}

// A pooler without a free connection makes new clients wait, by default for two minutes.
// Each store has more callers than its default pools have connections.
func TestThreeStoresShareTheDefaultPoolOfPgBouncer(t *testing.T) {
	tier.More(t)
	pooled := servers.PgBouncer(t, servers.Postgres(t))
	var callers sync.WaitGroup
	defer callers.Wait()
	defaults := func(c *Config) { c.MaxConnections, c.AcquireTimeout = defaultConnections, 20*time.Second }
	for _, s := range []*Store{prepare(t, pooled, defaults), prepare(t, pooled, defaults), prepare(t, pooled, defaults)} {
		for _, p := range s.pools() {
			for range defaultConnections {
				callers.Go(func() {
					conn, err := p.acquire(t.Context())
					if err == nil {
						_, err = conn.Exec(t.Context(), "SELECT pg_sleep(0.005)")
						p.release(conn, err)
					}
					if err != nil {
						t.Error(err)
					}
				})
			}
		}
	}
}

func TestFullPoolOfPgBouncerIsReported(t *testing.T) {
	tier.More(t)
	pooled := servers.PgBouncer(t, servers.Postgres(t), "default_pool_size = 5")
	s := openStore(t, pooled, func(c *Config) {
		c.MaxConnections, c.ConnectTimeout, c.AcquireTimeout = 10, time.Second, 10*time.Second
	})
	if err := s.Prepare(timeout(t)); err != nil {
		t.Fatal(err)
	}
	for range 6 {
		if conn, err := s.main.acquire(t.Context()); err == nil {
			defer s.main.release(conn, nil)
		} else {
			break
		}
	}
	if problems := s.Rejections().Problems(); len(problems) != 1 || !strings.Contains(problems[0], "default_pool_size") {
		t.Errorf("problems: %q", problems)
	}
}

func TestPgBouncerWithAFullPool(t *testing.T) {
	tier.More(t)
	pooled := servers.PgBouncer(t, servers.Postgres(t), "default_pool_size = 1")
	run(t, connect(t, pooled), "SELECT 1")
	var log logBuffer
	s := openStore(t, pooled, log.capture, func(c *Config) { c.ConnectTimeout = time.Second })
	if err := s.Prepare(timeout(t)); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("prepare: got %v, want unavailable", err)
	}
	if !strings.Contains(log.String(), "default_pool_size") {
		t.Errorf("the log does not name the cure: %s", &log)
	}
}

func TestRestartBehindPgBouncerIsNoticed(t *testing.T) {
	tier.Long(t, "needs its own PostgreSQL server")
	server, err := servers.StartPostgres()
	if err != nil {
		t.Fatalf("this test needs PostgreSQL: %v", err)
	}
	t.Cleanup(server.Close)
	s := prepare(t, servers.PgBouncer(t, server.URL()))
	before := s.identity.current.Load()
	if err := server.Restart(); err != nil {
		t.Fatal(err)
	}
	if err := s.Ping(timeout(t)); err != nil {
		t.Fatalf("ping after a restart: %v", err)
	}
	if s.identity.current.Load() == before {
		t.Error("the identity of the database is unchanged")
	}
}

func TestConformanceBehindPgBouncer(t *testing.T) {
	tier.Long(t, "repeats the whole suite")
	original := servers.Postgres(t)
	if err := prepare(t, original).Close(); err != nil {
		t.Fatal(err)
	}
	storetest.Run(t, func(t testing.TB) storetest.Harness {
		url := servers.CopyPostgres(t, original)
		return storetest.Harness{Store: prepare(t, servers.PgBouncer(t, url)), Raw: rawWriter{url}}
	})
}
