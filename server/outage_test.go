package server_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	catbird "catbird/clients/go"
	"catbird/conversation"
	"catbird/internal/workload"
	"catbird/server/config"
	"catbird/test/harness"
	"catbird/test/network"
	"catbird/test/servers"
	"catbird/test/tier"
)

// maxLatency is a generous limit for operations that must not hang.
const maxLatency = 15 * time.Second

func TestStartWithoutDatabase(t *testing.T) {
	proxy, url := network.ProxyURL(t, servers.Postgres(t))
	proxy.Cut()
	n := harness.StartUnready(t, harness.Postgres(url), harness.Actors(true))

	for path, want := range map[string]int{"/health/live": 200, "/health/ready": 503, "/health": 503, "/xrpc/_health": 503, "/metrics": 200} {
		began := time.Now()
		if status, _, body := harness.Get(t, n.URL+path); status != want || time.Since(began) > maxLatency {
			t.Errorf("%s returned %d after %v, want %d: %s", path, status, time.Since(began), want, body)
		}
	}
	_, err := harness.Client(t, nil, n.URL).As("did:plc:a").GetConvos(t.Context(), 0, "")
	checkUnavailable(t, err)

	proxy.Restore()
	harness.Await(t, "the node to become ready", func() bool {
		status, _, _ := harness.Get(t, n.URL+"/health/ready")
		return status == http.StatusOK
	})
	c := harness.Client(t, nil, n.URL)
	harness.NewGroup(t, c, 2)
}

func TestStopWhileWaitingForTheDatabase(t *testing.T) {
	proxy, url := network.ProxyURL(t, servers.Postgres(t))
	proxy.Cut()
	n := harness.StartUnready(t, harness.Postgres(url))
	began := time.Now()
	if err := n.Server.Stop(t.Context()); err != nil {
		t.Errorf("stopping: %v", err)
	}
	if took := time.Since(began); took > maxLatency {
		t.Errorf("stopping took %v", took)
	}
}

// checkUnavailable checks that err is a refusal with Retry-After.
func checkUnavailable(t *testing.T, err error) {
	t.Helper()
	var refusal *catbird.Error
	if !errors.As(err, &refusal) || refusal.Status != http.StatusServiceUnavailable || refusal.RetryAfter <= 0 {
		t.Errorf("err = %v, want 503 with Retry-After", err)
	}
}

func TestDatabaseOutage(t *testing.T) {
	tier.More(t)
	for _, actors := range []bool{true, false} {
		t.Run(fmt.Sprintf("actors=%v", actors), func(t *testing.T) {
			proxy, url := network.ProxyURL(t, servers.Postgres(t))
			n := harness.Start(t, harness.ShortLease(harness.Postgres(url)), harness.Actors(actors))
			c := harness.Client(t, nil, n.URL)
			load := harness.StartLoad(t, workload.Config{BaseURLs: []string{n.URL}, Conversations: 8, Members: 3, ThinkTime: 30 * time.Millisecond})
			load.AwaitMore(t, 200)

			proxy.Cut()
			harness.Await(t, "refusals", func() bool { return load.Count(conversation.Unavailable) >= 20 })
			began := time.Now()
			_, err := c.As(load.Groups()[0].Members[0]).GetConvos(t.Context(), 0, "")
			checkUnavailable(t, err)
			if took := time.Since(began); took > maxLatency {
				t.Errorf("the refusal took %v", took)
			}
			status, _, body := harness.Get(t, n.URL+"/health")
			if status != 503 || !strings.Contains(body, `"database":"disconnected"`) || !strings.Contains(body, `"status":"unhealthy"`) {
				t.Errorf("/health returned %d %s", status, body)
			}
			if status, _, _ := harness.Get(t, n.URL+"/health/live"); status != 200 {
				t.Errorf("/health/live returned %d", status)
			}

			proxy.Restore()
			load.AwaitMore(t, 200)
			harness.Await(t, "health", func() bool {
				status, _, _ := harness.Get(t, n.URL+"/health/ready")
				return status == http.StatusOK
			})
			load.Stop()
			load.CheckErrors(t, conversation.Unavailable, conversation.OutcomeUnknown)
			load.Verify(t, c)
			checkIntegrity(t, n)
		})
	}
}

// If the database hangs or its responses are lost, some outcomes are unknown, but no data is damaged.
func TestStalledDatabaseAndLostResponses(t *testing.T) {
	tier.More(t)
	for _, actors := range []bool{true, false} {
		t.Run(fmt.Sprintf("actors=%v", actors), func(t *testing.T) {
			proxy, url := network.ProxyURL(t, servers.Postgres(t))
			n := harness.Start(t, harness.ShortLease(harness.Postgres(url)), harness.Actors(actors))
			c := harness.Client(t, nil, n.URL)
			load := harness.StartLoad(t, workload.Config{BaseURLs: []string{n.URL}, Conversations: 4, Members: 3, Clients: 8})
			other := harness.NewGroup(t, c, 2)
			const lostResponses = 5
			load.AwaitMore(t, 20)
			for range lostResponses {
				proxy.Break()
				load.AwaitMore(t, 20)
				harness.Await(t, "a message to reach the database", func() bool {
					text := rand.Text()
					proxy.DropResponse(text)
					_, err := load.SendPayload(t.Context(), c, other, other.Members[0], 0, []byte(text))
					return catbird.NameOf(err) != conversation.Unavailable
				})
			}
			failures := func() int64 { return load.Count(conversation.Unavailable) + load.Count(conversation.OutcomeUnknown) }
			before := failures()
			proxy.Stall()
			harness.Await(t, "errors from the stalled database", func() bool { return failures() >= before+8 })
			proxy.Restore()
			load.AwaitMore(t, 50)
			load.Stop()
			load.CheckErrors(t, conversation.Unavailable, conversation.OutcomeUnknown, conversation.Overloaded)
			load.Verify(t, c)
			if log := harness.ReadLog(t, c, other.ID, other.Members[0]); len(log) != lostResponses {
				t.Errorf("%d messages with a lost response are stored, want %d", len(log), lostResponses)
			}
			checkIntegrity(t, n)
		})
	}
}

func checkIntegrity(t *testing.T, n *harness.Node) {
	t.Helper()
	found, err := n.Admin(t).Integrity(t.Context(), "")
	if err != nil {
		t.Errorf("integrity check: %v", err)
	} else if !found.Clean() {
		t.Errorf("the integrity check found %+v", found)
	}
}

// While another client of the database holds row locks, requests wait or fail. The node stays
// healthy, and recovers afterwards.
func TestPoolExhausted(t *testing.T) {
	tier.More(t)
	url := servers.Postgres(t)
	n := harness.Start(t, harness.ShortLease(harness.Postgres(url)), harness.Actors(false), func(c *config.Config) { c.Database.MaxConnections = 4 })
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	ledger := harness.NewLedger()

	ctx := t.Context()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(context.WithoutCancel(ctx))
	tx, err := conn.Begin(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(ctx, "SELECT 1 FROM conversations FOR UPDATE"); err != nil {
		t.Fatal(err)
	}
	var wg sync.WaitGroup
	for range 12 {
		wg.Go(func() { _, _ = ledger.SendMessage(ctx, c, g, g.Members[0], 0) })
	}
	harness.Await(t, "a refusal", func() bool { return ledger.Count(conversation.Unavailable) > 0 })
	if status, _, body := harness.Get(t, n.URL+"/health"); status != 200 {
		t.Errorf("/health returned %d while the pool is in use: %s", status, body)
	}
	if err := tx.Rollback(ctx); err != nil {
		t.Fatal(err)
	}
	wg.Wait()
	if _, err := ledger.SendMessage(ctx, c, g, g.Members[0], 0); err != nil {
		t.Errorf("after the lock was released: %v", err)
	}
	ledger.CheckErrors(t, conversation.Unavailable, conversation.OutcomeUnknown)
	ledger.Verify(t, c)
}

func TestMailboxFull(t *testing.T) {
	proxy, url := network.ProxyURL(t, servers.Postgres(t))
	n := harness.Start(t, harness.Postgres(url), harness.Actors(true), func(c *config.Config) { c.Actors.MailboxSize = 4 })
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	ledger := harness.NewLedger()
	if _, err := ledger.SendMessage(t.Context(), c, g, g.Members[0], 0); err != nil {
		t.Fatal(err)
	}
	proxy.Delay(200 * time.Millisecond)
	var wg sync.WaitGroup
	var mu sync.Mutex
	var full *catbird.Error
	for range 40 {
		wg.Go(func() {
			_, err := ledger.SendMessage(t.Context(), c, g, g.Members[0], 0)
			var refusal *catbird.Error
			if errors.As(err, &refusal) && refusal.Name == conversation.MailboxFull {
				mu.Lock()
				defer mu.Unlock()
				full = refusal
			}
		})
	}
	wg.Wait()
	proxy.Restore()
	if full == nil || full.Status != http.StatusServiceUnavailable || full.RetryAfter <= 0 {
		t.Errorf("40 requests for a mailbox of 4: %+v; the last refusal: %v", ledger.Errors(), full)
	}
	if _, err := ledger.SendMessage(t.Context(), c, g, g.Members[0], 0); err != nil {
		t.Errorf("after the burst: %v", err)
	}
	ledger.CheckErrors(t, conversation.MailboxFull)
	ledger.Verify(t, c)
}

func TestBodyTooLarge(t *testing.T) {
	tier.More(t)
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true))
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	for _, size := range []int{conversation.MaxMessage + 1, 16 << 20} {
		_, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: bytes.Repeat([]byte{1}, size)})
		if catbird.NameOf(err) != conversation.MessageTooLarge {
			t.Errorf("a message of %d bytes: %v, want MessageTooLarge", size, err)
		}
	}
	if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{
		ConvoID: g.ID, Ciphertext: bytes.Repeat([]byte{1}, conversation.MaxMessage),
	}); err != nil {
		t.Errorf("a message of the maximum size: %v", err)
	}
}

// Clients that send slowly, stop sending or disconnect do not affect others.
func TestSlowAndDisconnectedClients(t *testing.T) {
	n := harness.Start(t, harness.SQLite(t), harness.Actors(true),
		func(c *config.Config) { c.Limits.RequestTimeout = 3 * time.Second })
	c := harness.Client(t, nil, n.URL)
	g := harness.NewGroup(t, c, 2)
	token, err := catbird.HS256([]byte(harness.Secret), "")(g.Members[0], catbird.Prefix+"sendMessage")
	if err != nil {
		t.Fatal(err)
	}
	body, err := json.Marshal(catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte("from a client that disconnected")})
	if err != nil {
		t.Fatal(err)
	}
	head := fmt.Sprintf("POST /xrpc/%ssendMessage HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n",
		catbird.Prefix, token, len(body))

	slow := dialNode(t, n)
	write(t, slow, head+string(body[:10]))
	disconnected := dialNode(t, n)
	write(t, disconnected, head+string(body[:10]))
	disconnected.Close()
	silent := dialNode(t, n)
	write(t, silent, "GET /heal")

	if _, err := c.As(g.Members[0]).SendMessage(t.Context(), catbird.SendMessage{ConvoID: g.ID, Ciphertext: []byte{1}}); err != nil {
		t.Errorf("another client is not served: %v", err)
	}
	// The slow client gets an error, or its connection is closed, after the timeout.
	if err := slow.SetReadDeadline(time.Now().Add(maxLatency)); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(slow), nil)
	var timeout net.Error
	if errors.As(err, &timeout) && timeout.Timeout() {
		t.Errorf("a slow client still has its connection after %v", maxLatency)
	}
	if err == nil {
		if resp.StatusCode < 400 {
			t.Errorf("an incomplete request got status %d, want an error", resp.StatusCode)
		}
		resp.Body.Close()
	}
	if log := harness.ReadLog(t, c, g.ID, g.Members[0]); len(log) != 1 {
		t.Errorf("%d messages are stored, want 1", len(log))
	}
}

func dialNode(t *testing.T, n *harness.Node) net.Conn {
	t.Helper()
	conn, err := net.Dial("tcp", n.ClientAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return conn
}

func write(t *testing.T, w io.Writer, text string) {
	t.Helper()
	if _, err := io.WriteString(w, text); err != nil {
		t.Fatal(err)
	}
}
