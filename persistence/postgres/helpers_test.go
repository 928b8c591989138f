package postgres

import (
	"context"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func envNow() conversation.Env {
	return conversation.Env{Now: time.Now().UTC().Truncate(time.Microsecond), Policy: conversation.DefaultPolicy()}
}

const suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"

// newConvo creates a conversation at epoch 0.
func newConvo(t testing.TB, s *Store, convo, creator string, initial ...string) {
	t.Helper()
	r := &conversation.Request{ID: newID(), Convo: convo, Caller: creator, Digest: []byte(convo)}
	c := conversation.CreateConvo{Creator: creator, InitialMembers: initial, CipherSuite: suite}
	_, wb, err := c.Create(envNow(), r)
	if err != nil {
		t.Fatalf("create: %v", err)
	}
	if _, _, err := s.Create(context.Background(), persistence.CreateRequest{Request: r, Convo: c, Batch: wb}); err != nil {
		t.Fatalf("create: %v", err)
	}
}

func request(convo, caller string, c conversation.Command) *conversation.Request {
	return &conversation.Request{ID: newID(), Convo: convo, Caller: caller, Command: c, Digest: conversation.DigestOf(c)}
}

// execute executes a command, which must succeed.
func execute(t testing.TB, s *Store, convo, caller string, c conversation.Command) conversation.Result {
	t.Helper()
	res, err := s.ExecuteDirect(context.Background(), request(convo, caller, c), envNow())
	if err != nil {
		t.Fatalf("%s: %v", c.Op(), err)
	}
	return res
}

// session starts a session.
func session(t testing.TB, s *Store) string {
	t.Helper()
	ses := persistence.Session{ID: newID(), Node: "node", Address: "10.0.0.1:8081", TTL: 5 * time.Second}
	if err := s.StartSession(context.Background(), ses); err != nil {
		t.Fatalf("start a session: %v", err)
	}
	return ses.ID
}

// claim claims one conversation.
func claim(t testing.TB, s *Store, session, convo string) persistence.ClaimResult {
	t.Helper()
	got, err := s.Claim(context.Background(), session, []string{convo})
	if err != nil || got[0].Outcome != persistence.ClaimGranted {
		t.Fatalf("claim: %+v, %v", got, err)
	}
	return got[0]
}

// batchOf returns a batch with the changes of requests to a claimed conversation.
func batchOf(t testing.TB, c persistence.ClaimResult, requests ...*conversation.Request) *conversation.WriteBatch {
	t.Helper()
	s := c.State
	wb := conversation.NewWriteBatch(c.Convo, s, c.Fence)
	for _, r := range requests {
		ch, next, err := conversation.Decide(envNow(), s, r)
		if err != nil {
			t.Fatalf("decide: %v", err)
		}
		wb.Add(ch, next)
		s = next
	}
	return wb
}

func message(s string) conversation.Send { return conversation.Send{Ciphertext: []byte(s)} }

func withLegacyServer(c *Config) { c.LegacyServer = true }
