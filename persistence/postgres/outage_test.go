package postgres

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"catbird/conversation"
	"catbird/internal/ctxwait"
	"catbird/persistence"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

// newProxiedStore returns a store whose network can fail, with one conversation.
func newProxiedStore(t *testing.T, change ...func(*Config)) (*Store, *network.Proxy, *pgx.Conn) {
	t.Helper()
	url := servers.Postgres(t)
	p, proxyURL := network.ProxyURL(t, url)
	s := prepare(t, proxyURL, change...)
	newConvo(t, s, "aa", "did:plc:alice", "did:plc:bob")
	return s, p, connect(t, url)
}

// setAcquireTimeout changes how long calls wait for a connection. A short timeout from the start
// would also apply to the test's setup. No call may be in progress.
func setAcquireTimeout(s *Store, d time.Duration) {
	for _, p := range s.pools() {
		p.wait = d
	}
}

func TestLostReplyToAppend(t *testing.T) {
	tier.More(t)
	s, proxy, _ := newProxiedStore(t)
	ses := session(t, s)
	c := claim(t, s, ses, "aa")
	wb := batchOf(t, c, request("aa", "did:plc:alice", message("warm")))
	if _, err := s.Append(timeout(t), []*conversation.WriteBatch{wb}); err != nil {
		t.Fatal(err)
	}
	c = claim(t, s, ses, "aa")
	r := request("aa", "did:plc:alice", message("lost"))
	proxy.DropResponse(r.ID)
	_, err := s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, c, r)})
	if !errors.Is(err, persistence.ErrOutcomeUnknown) || errors.Is(err, persistence.ErrUnavailable) {
		t.Fatalf("append: %v, want an unknown outcome", err)
	}
	// After a new claim the outcome is final.
	next := claim(t, s, ses, "aa")
	found, err := s.Lookup(timeout(t), []string{"aa"}, []persistence.RequestKey{persistence.RequestKeyOf(r)})
	if err != nil || found[0] == nil || next.State.Seq != 2 {
		t.Fatalf("look up: got %v, %v, seq %d; want the stored request and seq 2", found, err, next.State.Seq)
	}
	out, err := s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, c, r)})
	if err != nil || out[0] != persistence.Conflict {
		t.Fatalf("the same append again: %v, %v, want a conflict", out, err)
	}
}

func TestLostReplyToExecuteDirect(t *testing.T) {
	tier.More(t)
	s, proxy, _ := newProxiedStore(t)
	for i := range 3 { // prepares the statements
		execute(t, s, "aa", "did:plc:alice", message(fmt.Sprint(i)))
	}
	// The first pipeline looks for the ID. It stores nothing.
	r := request("aa", "did:plc:alice", message("lost"))
	proxy.DropResponse(r.ID)
	_, err := s.ExecuteDirect(timeout(t), r, envNow())
	if !errors.Is(err, persistence.ErrUnavailable) || errors.Is(err, persistence.ErrOutcomeUnknown) {
		t.Fatalf("lost before the commit: %v, want unavailable", err)
	}
	execute(t, s, "aa", "did:plc:alice", message("next"))
	// The second pipeline contains the ciphertext.
	r = request("aa", "did:plc:alice", message("needle in the second pipeline"))
	proxy.DropResponse("needle in the second pipeline")
	_, err = s.ExecuteDirect(timeout(t), r, envNow())
	if !errors.Is(err, persistence.ErrOutcomeUnknown) {
		t.Fatalf("lost at the commit: %v, want an unknown outcome", err)
	}
	r.Retry = true
	got, err := s.ExecuteDirect(timeout(t), r, envNow())
	if err != nil || got.ID != r.ID || got.Seq != 5 {
		t.Fatalf("again: %+v, %v, want the result of the first attempt", got, err)
	}
}

// While the database does not respond, most calls fail immediately. They succeed again once it
// recovers.
func TestCallsFailFastDuringOutage(t *testing.T) {
	tier.More(t)
	s, proxy, _ := newProxiedStore(t)
	ctx := timeout(t)
	for name, fail := range map[string]func(){"Cut": proxy.Cut, "Stall": func() { proxy.Break(); proxy.Stall() }} {
		t.Run(name, func(t *testing.T) {
			fail()
			setAcquireTimeout(s, 300*time.Millisecond)
			for range breakerFailures + 1 {
				if _, err := s.Epoch(ctx, "aa", "did:plc:alice"); !errors.Is(err, persistence.ErrUnavailable) {
					t.Fatalf("epoch: %v, want unavailable", err)
				}
			}
			start := time.Now()
			for range 1000 {
				if _, err := s.ExecuteDirect(ctx, request("aa", "did:plc:alice", message("x")), envNow()); !errors.Is(err, persistence.ErrUnavailable) {
					t.Fatalf("direct: %v, want unavailable", err)
				}
			}
			if d := time.Since(start); d > 3*time.Second {
				t.Errorf("1000 failing calls took %v, want at most 3s", d)
			}
			proxy.Restore()
			setAcquireTimeout(s, s.cfg.AcquireTimeout)
			for {
				err := s.Ping(ctx)
				if err == nil {
					break
				}
				if !errors.Is(err, persistence.ErrUnavailable) || ctx.Err() != nil {
					t.Fatalf("ping: %v", err)
				}
			}
			execute(t, s, "aa", "did:plc:alice", message("back"))
		})
	}
}

// Once the breaker is open, only the calls that try the database again wait for it.
func TestOpenBreakerEndsWaits(t *testing.T) {
	tier.More(t)
	s, proxy, _ := newProxiedStore(t, func(c *Config) { c.AcquireTimeout, c.ConnectTimeout = time.Hour, time.Hour })
	s.main.p.Reset()
	proxy.Stall()
	defer proxy.Restore()
	ctx := timeout(t)
	startRead := func() <-chan error { // returns once the read is opening a connection
		before, done := s.main.p.Stat().ConstructingConns(), make(chan error, 1)
		go func() {
			_, err := readEcho(ctx, s, "x")
			done <- err
		}()
		for s.main.p.Stat().ConstructingConns() == before && ctx.Err() == nil {
			runtime.Gosched()
		}
		return done
	}

	waiting := startRead()
	for range breakerFailures {
		s.main.breaker.failed()
	}
	if err := <-waiting; !errors.Is(err, persistence.ErrUnavailable) || ctx.Err() != nil {
		t.Fatalf("a read that was opening a connection: got %v, want unavailable at once", err)
	}

	s.reads.hasRoom = func() bool { return false } // as if earlier attempts had filled the pool
	s.main.breaker.next.Store(0)
	startRead()
	s.main.breaker.next.Store(math.MaxInt64)
	if _, err := readEcho(ctx, s, "x"); !errors.Is(err, errDown) {
		t.Errorf("a read beside one that tries the database again: got %v, want %v", err, errDown)
	}
}

// Calls that time out open the breaker. Calls whose connections break do not, because the database
// may accept new connections at once, for example after a pooler has restarted.
func TestOnlyTimeoutsOfCallsOpenTheBreaker(t *testing.T) {
	tier.More(t)
	s, proxy, _ := newProxiedStore(t)
	failCalls := func(fault func(), patience time.Duration) {
		t.Helper()
		var conns [breakerFailures]*pgxpool.Conn
		for i := range conns {
			var err error
			if conns[i], err = s.main.acquire(timeout(t)); err != nil {
				t.Fatal(err)
			}
		}
		fault()
		for _, conn := range conns {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			err := sendWithRetry(ctx, conn.Conn(), "ping", reads, func(b *pgx.Batch) { b.Queue("SELECT 1") })
			cancel()
			s.main.release(conn, err)
			if !errors.Is(err, persistence.ErrUnavailable) {
				t.Errorf("a call during the fault: %v, want unavailable", err)
			}
		}
	}

	failCalls(proxy.Break, time.Minute)
	if err := s.Ping(timeout(t)); err != nil {
		t.Fatalf("ping after broken connections: %v", err)
	}
	failCalls(proxy.Stall, breakerPause)
	proxy.Restore()
	if got := s.main.breaker.failures.Load(); got != breakerFailures {
		t.Errorf("the breaker counted %d timeouts, want %d", got, breakerFailures)
	}
}

// Connections that the server closed in a restart are not used again, so that no call
// fails.
func TestServerRestart(t *testing.T) {
	tier.More(t)
	server, err := servers.StartPostgres()
	if err != nil {
		t.Fatalf("this test needs PostgreSQL: %v", err)
	}
	t.Cleanup(server.Close)
	s := prepare(t, server.URL())
	newConvo(t, s, "aa", "did:plc:alice")
	ses := session(t, s)
	for _, restart := range []func() error{server.Restart, func() error { server.Kill(); return server.Start() }} {
		c := claim(t, s, ses, "aa")
		if err := restart(); err != nil {
			t.Fatal(err)
		}
		out, err := s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, c, request("aa", "did:plc:alice", message("x")))})
		if err != nil || out[0] != persistence.Appended {
			t.Fatalf("append after a restart: got %v, %v; want Appended", out, err)
		}
		if _, err := s.Epoch(timeout(t), "aa", "did:plc:alice"); err != nil {
			t.Fatalf("epoch after a restart: %v", err)
		}
		if err := s.RenewSession(timeout(t), ses); err != nil {
			t.Fatalf("renew after a restart: %v", err)
		}
	}
	if err := server.Freeze(); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	c := persistence.ClaimResult{Convo: "aa", Fence: 9, State: conversation.State{Members: conversation.Members{}.With(time.Time{}, "did:plc:alice")}}
	_, err = s.Append(ctx, []*conversation.WriteBatch{batchOf(t, c, request("aa", "did:plc:alice", message("x")))})
	if !errors.Is(err, persistence.ErrOutcomeUnknown) {
		t.Errorf("append to a frozen server: %v, want an unknown outcome", err)
	}
	if err := server.Thaw(); err != nil {
		t.Fatal(err)
	}
	if err := s.Ping(timeout(t)); err != nil {
		t.Errorf("ping of a thawed server: %v", err)
	}
}

// openAllConnections fills the pools with idle connections.
func openAllConnections(t *testing.T, s *Store) {
	t.Helper()
	for _, p := range s.pools() {
		for range p.size() {
			conn, err := p.acquire(timeout(t))
			if err != nil {
				t.Fatal(err)
			}
			defer p.release(conn, nil)
		}
	}
}

// Sessions can be renewed while all other connections are in use.
func TestSessionsHaveTheirOwnConnection(t *testing.T) {
	tier.More(t)
	s, conn := newStore(t, func(c *Config) { c.MaxConnections, c.LockTimeout = minConnections, 5*time.Second })
	newConvo(t, s, "aa", "did:plc:alice")
	ses := session(t, s)
	openAllConnections(t, s)
	setAcquireTimeout(s, 200*time.Millisecond)
	run(t, conn, "BEGIN")
	run(t, conn, "SELECT 1 FROM conversations WHERE id = 'aa' FOR UPDATE")
	ctx, cancel := context.WithCancel(timeout(t))
	done := make(chan error, 8)
	for range cap(done) {
		go func() {
			_, err := s.ExecuteDirect(ctx, request("aa", "did:plc:alice", message("x")), envNow())
			if _, aerr := s.Claim(ctx, ses, []string{"aa"}); aerr == nil {
				err = errors.New("a claim succeeded despite the lock")
			}
			done <- err
		}()
	}
	for s.journal.p.Stat().AcquiredConns()+s.main.p.Stat().AcquiredConns() < minConnections-1 {
		if !ctxwait.Sleep(ctx, time.Millisecond) {
			t.Fatal("timed out waiting for the pools to fill")
		}
	}
	if err := s.RenewSession(timeout(t), ses); err != nil {
		t.Errorf("renew: %v", err)
	}
	if got, err := s.LiveSessions(timeout(t)); err != nil || len(got) != 1 || got[0].Counter != 1 {
		t.Errorf("sessions: got %+v, %v; want one with counter 1", got, err)
	}
	if _, err := s.Epoch(timeout(t), "aa", "did:plc:alice"); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("a read without a connection: %v, want unavailable", err)
	}
	if got := s.Stats(); got.Waits == 0 || got.Active != minConnections-1 || got.Max != minConnections {
		t.Errorf("stats: got %+v, want some waits, %d active and a maximum of %d", got, minConnections-1, minConnections)
	}
	cancel()
	for range cap(done) {
		if err := <-done; err == nil {
			t.Error("a change succeeded despite the lock")
		}
	}
	run(t, conn, "ROLLBACK")
	setAcquireTimeout(s, s.cfg.AcquireTimeout)
	// A canceled claim may get the lock before its statement is aborted.
	if err := s.EndSession(timeout(t), ses); err != nil {
		t.Fatal(err)
	}
	execute(t, s, "aa", "did:plc:alice", message("the load did not trip the breaker"))
}

// A node that freezes during ExecuteDirect holds the lock for only one second.
func TestFrozenTransaction(t *testing.T) {
	tier.More(t)
	s, _ := newStore(t)
	newConvo(t, s, "aa", "did:plc:alice")
	conn, err := s.main.acquire(timeout(t))
	if err != nil {
		t.Fatal(err)
	}
	defer s.main.release(conn, nil)
	if err := send(timeout(t), conn.Conn(), func(b *pgx.Batch) { b.Queue("BEGIN"); b.Queue(lockSQL, []string{"aa"}) }); err != nil {
		t.Fatal(err)
	}
	start := time.Now()
	execute(t, s, "aa", "did:plc:alice", message("x"))
	if d := time.Since(start); d > 3*time.Second {
		t.Errorf("the lock was held for %v, want at most 3s", d)
	}
	err = send(timeout(t), conn.Conn(), func(b *pgx.Batch) { b.Queue("COMMIT") })
	if err := translate("commit", changes, true, err); !errors.Is(err, persistence.ErrUnavailable) {
		t.Errorf("commit of the frozen transaction: got %v, want unavailable", err)
	}
}

// A read fails after ReplyTimeout if the server hangs.
func TestReadTimeout(t *testing.T) {
	tier.More(t)
	proxy, url := network.ProxyURL(t, servers.Postgres(t))
	prepare(t, url)
	s, err := Open(t.Context(), Config{URL: url, ReplyTimeout: 2 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	if err := s.Prepare(timeout(t)); err != nil {
		t.Fatal(err)
	}
	newConvo(t, s, "aa", "did:plc:a")
	if _, err := s.Epoch(timeout(t), "aa", "did:plc:a"); err != nil {
		t.Fatal(err)
	}
	proxy.Stall()
	defer proxy.Restore()
	began := time.Now()
	if _, err := s.Epoch(timeout(t), "aa", "did:plc:a"); err == nil {
		t.Error("a read succeeded although the server hangs")
	}
	if took := time.Since(began); took > 10*time.Second {
		t.Errorf("the read failed after %v, want at most 10s", took)
	}
}
