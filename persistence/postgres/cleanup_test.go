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

// Gaps of expired messages are not reported as damage. Other gaps are.
func TestDeletedMessagesAreNoDamage(t *testing.T) {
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
		name string
		do   string // to conversation $1
		want int64  // gaps
		mism int64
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
		run(t, conn, c.do, convo)
		deleteExpired(t, s, keepAll, 100)
		after := integrity(t, s)
		if got := after.SequenceGaps.Count - before.SequenceGaps.Count; got != c.want {
			t.Errorf("%s: %d gaps more, want %d: %+v", c.name, got, c.want, after.SequenceGaps.Examples)
		}
		if got := after.EpochMismatches.Count - before.EpochMismatches.Count; got != c.mism {
			t.Errorf("%s: %d mismatches more, want %d: %+v", c.name, got, c.mism, after.EpochMismatches.Examples)
		}
		if after.MissingEpochs.Count != before.MissingEpochs.Count {
			t.Errorf("%s: missing epochs: %+v", c.name, after.MissingEpochs.Examples)
		}
		run(t, conn, `DELETE FROM conversations WHERE id = $1`, convo)
		run(t, conn, `DELETE FROM messages WHERE convo_id = $1`, convo)
	}
}

// Commits are deleted only if a retention is configured, in batches over all
// conversations, and never the newest one of a conversation.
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
		t.Errorf("%d commits deleted without a retention", got.Commits)
	}
	r := keepAll
	r.Commits = 24 * time.Hour
	total := int64(0)
	for range 100 {
		got := deleteExpired(t, s, r, 4)
		if got.Commits > 4 {
			t.Fatalf("%d commits in a batch of 4", got.Commits)
		}
		if total += got.Commits; !got.More {
			break
		}
	}
	if want := int64(convos * (commits - 1)); total != want {
		t.Errorf("%d commits are gone, want %d", total, want)
	}
	if got := value[int](t, conn, `SELECT count(*)::int FROM messages m WHERE epoch = $1`, commits); got != convos {
		t.Errorf("%d newest commits are left, want %d", got, convos)
	}
	if got := integrity(t, s); !got.Clean() {
		t.Errorf("integrity: %+v", got)
	}
}

// Messages that a crashed node has not counted are included in the unread counts before
// they are deleted.
func TestExpiredMessagesAreCountedFirst(t *testing.T) {
	s, conn := newStore(t)
	ses := session(t, s)
	newConvo(t, s, "aa", "did:plc:alice", "did:plc:bob")
	c := claim(t, s, ses, "aa")
	if out, err := s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, c, request("aa", "did:plc:alice", message("x")))}); err != nil || out[0] != persistence.Appended {
		t.Fatal(out, err)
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
	const n = 25 // more than one call with batch 1 checks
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
		t.Errorf("got %+v after a canceled call", got)
	}
}

// For members that the legacy server has added, messages of Catbird count from the time
// when they joined.
func TestUnreadCountsOfLegacyMembers(t *testing.T) {
	s, conn := newStore(t, legacyServer)
	newConvo(t, s, "aa", "did:plc:alice")
	execute(t, s, "aa", "did:plc:alice", message("before"))
	run(t, conn, `INSERT INTO members (convo_id, member_did, joined_at, unread_count) VALUES ('aa', 'did:plc:old', now(), 4)`)
	unread := func() int64 {
		t.Helper()
		v, err := s.Convo(timeout(t), "aa", "did:plc:old")
		if err != nil {
			t.Fatal(err)
		}
		return v.Unread
	}
	if got := unread(); got != 4 {
		t.Errorf("%d unread on joining, want the count of the legacy server", got)
	}
	ses := session(t, s)
	c := claim(t, s, ses, "aa")
	if out, err := s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, c, request("aa", "did:plc:alice", message("after")))}); err != nil || out[0] != persistence.Appended {
		t.Fatal(out, err)
	}
	if got := unread(); got != 5 {
		t.Errorf("%d unread before the update, want 5", got)
	}
	if err := s.UpdateUnread(timeout(t), []string{"aa"}); err != nil {
		t.Fatal(err)
	}
	if got := unread(); got != 5 {
		t.Errorf("%d unread after the update, want 5", got)
	}
}

// The cost of an update is one sort, even if all members have read up to different
// messages.
func TestUpdateUnreadOfLargeConversation(t *testing.T) {
	s, conn := newStore(t, legacyServer)
	const members, messages = 1000, 2000
	newConvo(t, s, "aa", "did:plc:alice")
	run(t, conn, `INSERT INTO members (convo_id, member_did, joined_at, unread_count, catbird_counted_seq)
		SELECT 'aa', 'did:plc:' || n, now(), 0, n FROM generate_series(1, $1::int) n`, members)
	run(t, conn, `INSERT INTO messages (id, convo_id, sender_did, message_type, epoch, seq, ciphertext, created_at, catbird_v)
		SELECT 'm' || n, 'aa', 'did:plc:' || (n % 10 + 1), 'app', 0, n, '', now(), 1 FROM generate_series(1, $1::int) n`, messages)
	run(t, conn, `UPDATE conversations SET catbird_seq = $1 WHERE id = 'aa'`, messages)
	start := time.Now()
	if err := s.UpdateUnread(timeout(t), []string{"aa"}); err != nil {
		t.Fatal(err)
	}
	if d := time.Since(start); d > 3*time.Second {
		t.Errorf("the update took %v", d)
	}
	wrong := value[int](t, conn, `SELECT count(*)::int FROM members m WHERE member_did <> 'did:plc:alice' AND unread_count <> (
		SELECT count(*) FROM messages g WHERE g.seq > substr(m.member_did, 9)::int AND g.sender_did <> m.member_did)`)
	if wrong != 0 {
		t.Errorf("%d of %d members are counted wrong", wrong, members)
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
