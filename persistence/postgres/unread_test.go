package postgres

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"catbird/conversation"
	"catbird/persistence"
)

// newGroup creates a conversation with n members, of which the first is the creator.
func newGroup(t testing.TB, s *Store, convo string, n int) []string {
	t.Helper()
	dids := make([]string, n)
	for i := range dids {
		dids[i] = fmt.Sprintf("did:plc:member%d", i)
	}
	newConvo(t, s, convo, dids[0], dids[1:]...)
	return dids
}

func markRead(t testing.TB, s *Store, convo, did string, seq int64) {
	t.Helper()
	if _, err := s.MarkRead(timeout(t), convo, did, seq); err != nil {
		t.Fatalf("mark as read: %v", err)
	}
}

func unreadOfMember(t testing.TB, s *Store, convo, did string) int64 {
	t.Helper()
	v, err := s.Convo(timeout(t), convo, did)
	if err != nil {
		t.Fatal(err)
	}
	return v.Unread
}

// Readers do not wait for changes of the conversation, nor do they delay them.
func TestResetUnreadDoesNotLockTheConversation(t *testing.T) {
	s, conn := newStore(t)
	dids := newGroup(t, s, "aa", 2)
	execute(t, s, "aa", dids[0], message("x"))
	tx, err := conn.Begin(timeout(t))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(timeout(t), lockSQL, []string{"aa"}); err != nil {
		t.Fatal(err)
	}
	if _, err := s.MarkRead(timeout(t), "aa", dids[1], 10); err != nil {
		t.Errorf("mark as read while the conversation is locked: %v", err)
	}
	if err := tx.Rollback(timeout(t)); err != nil {
		t.Fatal(err)
	}
	if got := unreadOfMember(t, s, "aa", dids[1]); got != 0 {
		t.Errorf("%d messages are unread, want none", got)
	}
}

// The cost of a message does not depend on the number of members.
func TestUpdateUnreadWritesOnlySenders(t *testing.T) {
	s, conn := newStore(t)
	const members = 500
	dids := newGroup(t, s, "aa", members)
	before := value[string](t, conn, `SELECT pg_current_xact_id()::text`)
	execute(t, s, "aa", dids[0], message("x"))
	execute(t, s, "aa", dids[7], message("y"))
	if got := value[int](t, conn, `SELECT count(*)::int FROM members WHERE xmin::text::bigint > $1::text::bigint`, before); got != 2 {
		t.Errorf("%d of %d members were written after 2 of them sent a message, want 2", got, members)
	}
	for did, want := range map[string]int64{dids[0]: 1, dids[7]: 1, dids[8]: 2} {
		if got := unreadOfMember(t, s, "aa", did); got != want {
			t.Errorf("%s has %d unread, want %d", did, got, want)
		}
	}
}

// UpdateUnread may change a member's row while MarkRead counts what the member has
// read.
func TestResetUnreadDuringUpdate(t *testing.T) {
	s, conn := newStore(t)
	dids := newGroup(t, s, "aa", 2)
	ses := session(t, s)
	c := claim(t, s, ses, "aa")
	for _, did := range []string{dids[1], dids[0], dids[1]} {
		if out, err := s.Append(timeout(t), []*conversation.WriteBatch{batchOf(t, c, request("aa", did, message("x")))}); err != nil || out[0] != persistence.Appended {
			t.Fatalf("append: got %v, %v; want Appended", out, err)
		}
		c = claim(t, s, ses, "aa")
	}
	tx, err := conn.Begin(timeout(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, sql := range []string{lockSQL, updateUnreadSQL} {
		if _, err := tx.Exec(timeout(t), sql, []string{"aa"}); err != nil {
			t.Fatal(err)
		}
	}
	done := make(chan error, 1)
	go func() {
		_, err := s.MarkRead(timeout(t), "aa", dids[1], c.State.Seq)
		done <- err
	}()
	awaitLockWaiter(t, s)
	if err := tx.Commit(timeout(t)); err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Fatal(err)
	}
	for i, want := range []int64{2, 0} {
		if got := unreadOfMember(t, s, "aa", dids[i]); got != want {
			t.Errorf("%s has %d unread, want %d", dids[i], got, want)
		}
	}
}

// awaitLockWaiter waits until a connection waits for a lock.
func awaitLockWaiter(t *testing.T, s *Store) {
	t.Helper()
	conn := connect(t, s.cfg.URL)
	for !value[bool](t, conn, `SELECT pg_sleep(0.01) IS NOT NULL AND EXISTS (SELECT FROM pg_locks l JOIN pg_stat_activity a USING (pid)
		WHERE NOT l.granted AND a.datname = current_database())`) {
	}
}

// Unread counts stay correct when the legacy server is switched on and off. While it is on,
// members.unread_count holds them.
func TestUnreadCountsWithAndWithoutLegacyServer(t *testing.T) {
	s, conn := legacyStore(t, fullLegacySchema, withLegacyServer)
	const bob, carol = "did:plc:bob", "did:plc:carol#phone" // have 2 and 3 unread
	column := func() (out []int64) {
		t.Helper()
		rows, err := conn.Query(timeout(t), `SELECT unread_count::bigint FROM members WHERE convo_id = $1 AND left_at IS NULL ORDER BY member_did`, legacyIntact)
		if err != nil {
			t.Fatal(err)
		}
		if out, err = pgx.CollectRows(rows, pgx.RowTo[int64]); err != nil {
			t.Fatal(err)
		}
		return out
	}
	send := func(s *Store, did string) {
		t.Helper()
		epoch, err := s.Epoch(timeout(t), legacyIntact, did)
		if err != nil {
			t.Fatal(err)
		}
		execute(t, s, legacyIntact, did, conversation.Send{Epoch: epoch, Ciphertext: []byte("x")})
	}
	expect := func(s *Store, when string, alice, b, c int64) {
		t.Helper()
		for did, want := range map[string]int64{"did:plc:alice": alice, bob: b, carol: c} {
			if got := unreadOfMember(t, s, legacyIntact, did); got != want {
				t.Errorf("%s: %s has %d unread, want %d", when, did, got, want)
			}
		}
	}
	send(s, "did:plc:alice")                           // 7
	legacySend(t, conn, legacyIntact, "did:plc:alice") // 8
	if got := column(); !slices.Equal(got, []int64{0, 4, 5}) {
		t.Errorf("with the legacy server: unread_count is %v, want [0 4 5]", got)
	}

	url := s.cfg.URL
	s = prepare(t, url)
	expect(s, "without the legacy server", 0, 4, 5)
	markRead(t, s, legacyIntact, bob, 7)
	expect(s, "after bob has read up to 7", 0, 1, 5)
	send(s, bob) // 9
	expect(s, "after bob has sent a message", 1, 1, 6)
	execute(t, s, legacyIntact, carol, conversation.Leave{})
	execute(t, s, legacyIntact, "did:plc:alice", conversation.AddMembers{DIDs: []string{carol}})
	send(s, "did:plc:alice")
	expect(s, "after carol has come back", 1, 2, 1)

	s = prepare(t, url, withLegacyServer)
	if got := column(); !slices.Equal(got, []int64{1, 2, 1}) {
		t.Errorf("with the legacy server again: unread_count is %v, want [1 2 1]", got)
	}
	legacySend(t, conn, legacyIntact, "did:plc:alice")
	markRead(t, s, legacyIntact, bob, 100)
	send(s, carol)
	if got := column(); !slices.Equal(got, []int64{2, 1, 2}) {
		t.Errorf("after more messages: unread_count is %v, want [2 1 2]", got)
	}
	s = prepare(t, url)
	for range 2 { // DeleteExpired converts idle conversations
		deleteExpired(t, s, keepAll, 10)
	}
	expect(s, "at the end", 2, 1, 2)
	if got := value[int](t, conn, `SELECT count(*)::int FROM conversations WHERE catbird_messages IS NULL`); got != 0 {
		t.Errorf("%d conversations are still counted for the legacy server", got)
	}
}

// For members added by the legacy server, only the messages that Catbird stored after they joined
// count as unread.
func TestUnreadCountsOfLegacyMembers(t *testing.T) {
	s, conn := newStore(t, withLegacyServer)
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
		t.Fatalf("append: got %v, %v; want Appended", out, err)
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
	s, conn := newStore(t, withLegacyServer)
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
		t.Errorf("the update took %v, want at most 3s", d)
	}
	wrong := value[int](t, conn, `SELECT count(*)::int FROM members m WHERE member_did <> 'did:plc:alice' AND unread_count <> (
		SELECT count(*) FROM messages g WHERE g.seq > substr(m.member_did, 9)::int AND g.sender_did <> m.member_did)`)
	if wrong != 0 {
		t.Errorf("%d of %d members have the wrong unread count", wrong, members)
	}
}
