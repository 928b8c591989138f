package postgres

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"runtime"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// recipients returns the DIDs of n members.
func recipients(n int) []string {
	dids := make([]string, n)
	for i := range dids {
		dids[i] = fmt.Sprintf("did:plc:recipient%d", i)
	}
	return dids
}

// randomBytes returns n bytes that do not compress.
func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b)
	return b
}

// createWithWelcome creates a conversation whose initial members get a welcome.
func createWithWelcome(t testing.TB, s *Store, convo string, welcome []byte, initial ...string) {
	t.Helper()
	c := conversation.CreateConvo{Creator: "did:plc:alice", InitialMembers: initial, CipherSuite: suite, Welcome: welcome}
	r := &conversation.Request{ID: newID(), Convo: convo, Caller: c.Creator, Digest: []byte(convo)}
	_, wb, err := c.Create(envNow(), r)
	if err != nil {
		t.Fatalf("create: %v", err)
	}
	if _, _, err := s.Create(timeout(t), persistence.CreateRequest{Request: r, Convo: c, Batch: wb}); err != nil {
		t.Fatalf("create: %v", err)
	}
}

func databaseSize(t testing.TB, conn *pgx.Conn) int64 {
	t.Helper()
	return value[int64](t, conn, `SELECT pg_database_size(current_database())`)
}

// A welcome is held once in memory and once on disk, however many recipients it has.
func TestWelcomeIsStoredOnce(t *testing.T) {
	s, conn := newStore(t)
	createWithWelcome(t, s, "aa", []byte("first"), recipients(100)...) // opens connections and prepares statements
	const size = 2 << 20
	welcome := randomBytes(size)
	var before, after runtime.MemStats
	disk := databaseSize(t, conn)
	runtime.ReadMemStats(&before)
	createWithWelcome(t, s, "bb", welcome, recipients(100)...)
	runtime.ReadMemStats(&after)
	allocated, written := int64(after.TotalAlloc-before.TotalAlloc), databaseSize(t, conn)-disk
	t.Logf("a welcome of %d bytes for 100 members: %d bytes allocated, %d bytes on disk", size, allocated, written)
	if allocated > 5*size {
		t.Errorf("%d bytes were allocated for a welcome of %d, want at most 5 times as many", allocated, size)
	}
	if written > 2*size {
		t.Errorf("the database grew by %d bytes for a welcome of %d, want at most twice as many", written, size)
	}
	for _, did := range []string{"did:plc:recipient0", "did:plc:recipient99"} {
		if v, err := s.Welcome(timeout(t), "bb", did, ""); err != nil || !bytes.Equal(v.Data, welcome) {
			t.Errorf("the welcome of %s: %d bytes, %v, want what was sent", did, len(v.Data), err)
		}
	}
}

// legacyCopies returns the number of welcomes that the legacy server can read in a
// conversation.
func legacyCopies(t testing.TB, conn *pgx.Conn, convo string, welcome []byte) int {
	t.Helper()
	return value[int](t, conn, `SELECT count(*)::int FROM welcome_messages WHERE convo_id = $1 AND welcome_data = $2`, convo, welcome)
}

func TestWelcomesForLegacyServer(t *testing.T) {
	for name, ddl := range map[string]string{"Plain": minimalLegacySchema, "Full": fullLegacySchema} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			off, conn := legacyStore(t, ddl)
			url := off.cfg.URL
			welcome := randomBytes(10_000)
			const members = fillBatch + 5
			createWithWelcome(t, off, "aa", welcome, recipients(members)...)
			execute(t, off, "aa", "did:plc:alice", conversation.AddMembers{DIDs: []string{"did:plc:new"}, Welcome: welcome})
			if got := legacyCopies(t, conn, "aa", welcome); got != 0 {
				t.Errorf("%d copies without a legacy server, want none", got)
			}

			// Several nodes start with LegacyServer at the same time. Each waits until all copies
			// exist.
			const nodes = 3
			found := make(chan int, nodes)
			for range nodes {
				s, watcher := openStore(t, url, withLegacyServer, func(c *Config) { c.MaxConnections = minConnections }), connect(t, url)
				go func() {
					if err := s.Prepare(timeout(t)); err != nil {
						t.Errorf("prepare: %v", err)
					}
					found <- legacyCopies(t, watcher, "aa", welcome)
				}()
			}
			for range nodes {
				if got := <-found; got != members+1 {
					t.Errorf("%d copies after the start, want %d", got, members+1)
				}
			}

			on := prepare(t, url, withLegacyServer)
			createWithWelcome(t, on, "bb", welcome, recipients(3)...)
			execute(t, on, "bb", "did:plc:alice", conversation.AddMembers{DIDs: []string{"did:plc:new"}, Welcome: welcome})
			if got := legacyCopies(t, conn, "bb", welcome); got != 4 {
				t.Errorf("%d copies for the legacy server, want 4", got)
			}
			for _, s := range []*Store{on, off} {
				if v, err := s.Welcome(timeout(t), "bb", "did:plc:new", ""); err != nil || !bytes.Equal(v.Data, welcome) {
					t.Errorf("welcome: got %d bytes, %v; want the data that was sent", len(v.Data), err)
				}
			}
		})
	}
}

// The data of a welcome is kept as long as a recipient can read it.
func TestWelcomeIsDeletedWithLastRecipient(t *testing.T) {
	s, conn := newStore(t)
	r := keepAll
	r.PendingWelcomes = time.Hour
	const convos = 25 // more than a single call with batch size 1 checks
	for i := range convos {
		createWithWelcome(t, s, fmt.Sprintf("%02x", i), []byte("welcome"), "did:plc:bob", "did:plc:carol")
	}
	left := func() int {
		t.Helper()
		for range convos/sweepFactor + 1 {
			deleteExpired(t, s, r, 1)
		}
		return value[int](t, conn, `SELECT count(*)::int FROM catbird_welcomes`)
	}
	run(t, conn, `DELETE FROM welcome_messages WHERE recipient_did = 'did:plc:carol'`) // as the legacy server may
	if got := left(); got != convos {
		t.Errorf("%d welcomes are left, want all %d, which bob has not read", got, convos)
	}
	if _, err := s.Welcome(timeout(t), "07", "did:plc:bob", ""); err != nil {
		t.Error(err)
	}
	run(t, conn, `DELETE FROM welcome_messages WHERE convo_id <> '07'`)
	if got := left(); got != 1 {
		t.Errorf("%d welcomes are left, want 1", got)
	}
	run(t, conn, `UPDATE welcome_messages SET created_at = now() - interval '2 hours'`)
	if got := left(); got != 0 {
		t.Errorf("%d welcomes are left after they expired, want none", got)
	}
}
