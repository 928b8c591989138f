package postgres

import (
	"context"
	"crypto/sha256"
	"fmt"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

var keepAll = persistence.Retention{Requests: time.Hour, Welcomes: time.Hour, Sessions: time.Hour}

func deleteExpired(t testing.TB, s *Store, r persistence.Retention, batch int) persistence.CleanupCounts {
	t.Helper()
	got, err := s.DeleteExpired(timeout(t), r, batch)
	if err != nil {
		t.Fatalf("delete expired rows: %v", err)
	}
	return got
}

func integrity(t testing.TB, s *Store) persistence.Integrity {
	t.Helper()
	got, err := s.Integrity(timeout(t), time.Time{})
	if err != nil {
		t.Fatalf("integrity: %v", err)
	}
	return got
}

// Gaps left by expired messages are not reported as damage. Other gaps are.
func TestDeletedMessagesAreNotDamage(t *testing.T) {
	s, conn := newStore(t)
	fill := func(convo string) {
		t.Helper()
		newConvo(t, s, convo, "did:plc:alice")
		for i := range int64(5) { // messages at the odd seqs, commits at the even
			execute(t, s, convo, "did:plc:alice", conversation.Send{Epoch: i, Ciphertext: []byte("m")})
			execute(t, s, convo, "did:plc:alice", conversation.Commit{Commit: []byte("c")})
		}
	}
	for i, c := range []struct {
		name       string
		sql        string // SQL that modifies conversation $1
		gaps       int64
		mismatches int64
	}{
		{"expired, from the oldest", `UPDATE messages SET expires_at = now() - interval '1 hour' WHERE convo_id = $1 AND message_type = 'app' AND seq < 6`, 0, 0},
		{"expired, all", `UPDATE messages SET expires_at = now() - interval '1 hour' WHERE convo_id = $1 AND message_type = 'app'`, 0, 0},
		{"expired out of order", `UPDATE messages SET expires_at = now() - interval '1 hour' WHERE convo_id = $1 AND seq IN (3, 5)`, 0, 0},
		{"deleted by an operator, from the oldest", `DELETE FROM messages WHERE convo_id = $1 AND seq < 6`, 0, 0},
		{"messages deleted by an operator, from the oldest", `DELETE FROM messages WHERE convo_id = $1 AND message_type = 'app' AND seq < 6`, 0, 0},
		{"all deleted by an operator", `DELETE FROM messages WHERE convo_id = $1`, 0, 0},
		{"a message lost", `DELETE FROM messages WHERE convo_id = $1 AND seq = 5`, 1, 0},
		{"the newest lost", `DELETE FROM messages WHERE convo_id = $1 AND seq > 8`, 0, 1},
	} {
		convo := fmt.Sprintf("%02x", i)
		fill(convo)
		before := integrity(t, s)
		run(t, conn, c.sql, convo)
		deleteExpired(t, s, keepAll, 100)
		after := integrity(t, s)
		if got := after.SequenceGaps.Count - before.SequenceGaps.Count; got != c.gaps {
			t.Errorf("%s: got %d new gaps, want %d: %+v", c.name, got, c.gaps, after.SequenceGaps.Examples)
		}
		if got := after.EpochMismatches.Count - before.EpochMismatches.Count; got != c.mismatches {
			t.Errorf("%s: got %d new mismatches, want %d: %+v", c.name, got, c.mismatches, after.EpochMismatches.Examples)
		}
		if after.MissingEpochs.Count != before.MissingEpochs.Count {
			t.Errorf("%s: got missing epochs %+v, want no new ones", c.name, after.MissingEpochs.Examples)
		}
		run(t, conn, `DELETE FROM conversations WHERE id = $1`, convo)
		run(t, conn, `DELETE FROM messages WHERE convo_id = $1`, convo)
	}
}

// Commits are deleted only if a retention period is configured, in batches over all conversations,
// and never the newest one of a conversation.
func TestCommitRetention(t *testing.T) {
	s, conn := newStore(t)
	const convos, commits = 7, 5
	for i := range convos {
		convo := fmt.Sprintf("%02x", i)
		newConvo(t, s, convo, "did:plc:alice")
		for range commits {
			execute(t, s, convo, "did:plc:alice", conversation.Commit{Commit: []byte("c")})
		}
	}
	run(t, conn, `UPDATE messages SET created_at = now() - interval '2 days'`)
	run(t, conn, `UPDATE messages SET catbird_v = NULL WHERE convo_id = '03'`) // like rows of the legacy server
	if got := deleteExpired(t, s, keepAll, 4); got.Commits != 0 {
		t.Errorf("got %d commits deleted without a retention period, want 0", got.Commits)
	}
	r := keepAll
	r.Commits = 24 * time.Hour
	total := int64(0)
	for range 100 {
		got := deleteExpired(t, s, r, 4)
		if got.Commits > 4 {
			t.Fatalf("got %d commits deleted, want at most the batch size of 4", got.Commits)
		}
		if total += got.Commits; !got.More {
			break
		}
	}
	if want := int64(convos * (commits - 1)); total != want {
		t.Errorf("got %d commits deleted, want %d", total, want)
	}
	if got := value[int](t, conn, `SELECT count(*)::int FROM messages m WHERE epoch = $1`, commits); got != convos {
		t.Errorf("%d newest commits are left, want %d", got, convos)
	}
	if got := integrity(t, s); !got.Clean() {
		t.Errorf("integrity: got %+v, want no findings", got)
	}
}

// Messages that a crashed node left uncounted are included in the unread counts before they are
// deleted.
func TestExpiredMessagesAreCountedFirst(t *testing.T) {
	s, conn := newStore(t)
	ses := session(t, s)
	newConvo(t, s, "aa", "did:plc:alice", "did:plc:bob")
	c := claim(t, s, ses, "aa")
	if out, err := s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, c, request("aa", "did:plc:alice", message("x")))}); err != nil || out[0] != persistence.Appended {
		t.Fatalf("append: got %v, %v; want Appended", out, err)
	}
	run(t, conn, `UPDATE messages SET expires_at = now() - interval '1 hour'`)
	got := deleteExpired(t, s, keepAll, 10)
	if got.Messages != 1 || got.UnreadUpdates != 1 {
		t.Errorf("got %+v, want one message gone and one conversation counted", got)
	}
	v, err := s.Convo(timeout(t), "aa", "did:plc:bob")
	if err != nil || v.Unread != 1 {
		t.Errorf("bob has %d unread, %v, want 1", v.Unread, err)
	}
}

// DeleteExpired finds all conversations with outdated unread counts, a few per call.
func TestDeleteExpiredUpdatesUnreadCounts(t *testing.T) {
	s, conn := newStore(t)
	const n = 25 // more than a single call with batch size 1 checks
	for i := range n {
		convo := fmt.Sprintf("%02x", i)
		newConvo(t, s, convo, "did:plc:alice", "did:plc:bob")
		execute(t, s, convo, "did:plc:alice", message("x"))
	}
	run(t, conn, `UPDATE conversations SET catbird_folded_seq = 0, catbird_messages = 0`)
	run(t, conn, `UPDATE members SET catbird_own = 0`)
	updated := int64(0)
	for range 4 {
		updated += deleteExpired(t, s, keepAll, 1).UnreadUpdates
	}
	if updated != n {
		t.Errorf("%d conversations are counted, want %d", updated, n)
	}
	if got := value[int](t, conn, `SELECT sum(catbird_messages)::int FROM conversations`); got != n {
		t.Errorf("%d messages are counted, want %d", got, n)
	}
}

func TestOnlyOneNodeDeletes(t *testing.T) {
	s, conn := newStore(t)
	run(t, conn, `SELECT pg_advisory_lock($1)`, int64(cleanupLock))
	if got := deleteExpired(t, s, keepAll, 10); !got.Busy {
		t.Errorf("got %+v, want busy", got)
	}
	run(t, conn, `SELECT pg_advisory_unlock($1)`, int64(cleanupLock))
	for range 3 { // each call releases the lock, whatever its connection
		if got := deleteExpired(t, s, keepAll, 10); got.Busy {
			t.Errorf("got %+v, want not busy", got)
		}
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if _, err := s.DeleteExpired(ctx, keepAll, 10); err == nil {
		t.Error("no error for a canceled context")
	}
	if got := deleteExpired(t, s, keepAll, 10); got.Busy {
		t.Errorf("after a canceled call: got %+v, want not busy", got)
	}
}

// Uses of key packages count for 24 hours, even if the key packages are deleted earlier.
func TestKeyPackageUsesExpire(t *testing.T) {
	s, conn := newStore(t)
	run(t, conn, `INSERT INTO catbird_key_package_uses (caller, owner, packages, used_at)
		VALUES ('did:plc:alice', 'did:plc:bob', 10, now() - interval '23 hours 59 minutes')`)
	newConvo(t, s, "aa", "did:plc:alice")
	hash := sha256.Sum256([]byte("key package"))
	k := persistence.KeyPackage{DID: "did:plc:bob", CipherSuite: "any", Data: []byte("key package"), Hash: hash[:], Expires: time.Now().Add(time.Hour)}
	if _, err := s.PublishKeyPackages(timeout(t), persistence.KeyPackageUpload{Request: &conversation.Request{ID: newID(), Caller: k.DID}, Packages: []persistence.KeyPackage{k}, Limit: 1}); err != nil {
		t.Fatal(err)
	}
	add := conversation.AddMembers{DIDs: []string{k.DID}, KeyPackages: []conversation.KeyPackageRef{{DID: k.DID, Hash: hash[:]}}}
	r := &conversation.Request{ID: newID(), Convo: "aa", Caller: "did:plc:alice", Command: add}
	env := conversation.Env{Now: time.Now(), Policy: conversation.DefaultPolicy()}
	deleteExpired(t, s, keepAll, 10)
	if _, err := s.ExecuteDirect(timeout(t), r, env); conversation.CodeOf(err) != conversation.KeyPackageLimit {
		t.Errorf("within 24 hours: %v, want KeyPackageLimit", err)
	}
	run(t, conn, `UPDATE catbird_key_package_uses SET used_at = now() - interval '24 hours'`)
	if _, err := s.ExecuteDirect(timeout(t), r, env); err != nil {
		t.Errorf("after 24 hours: %v", err)
	}
	deleteExpired(t, s, keepAll, 10)
	if n := value[int](t, conn, `SELECT count(*)::int FROM catbird_key_package_uses`); n != 1 {
		t.Errorf("%d records of uses are left, want the new one", n)
	}
}
