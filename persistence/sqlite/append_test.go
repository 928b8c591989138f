package sqlite_test

import (
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

// A batch that the database rejects does not affect the other batches of a call.
func TestAppendIsolatesRejectedBatches(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s, other := openStore(t, dir), openRaw(t, dir)
	session := persistence.Session{ID: "s", Node: "n"}
	if err := s.StartSession(t.Context(), session); err != nil {
		t.Fatal(err)
	}
	convos := []string{"aa", "bb", "cc"}
	for _, convo := range convos {
		create(t, s, convo)
	}
	claimed, err := s.Claim(t.Context(), session.ID, convos)
	if err != nil {
		t.Fatal(err)
	}
	_, err = other.Exec(`INSERT INTO messages (id, convo_id, message_type, epoch, seq, created_at, ciphertext) VALUES ('x', 'bb', 'app', 0, 1, 0, x'00')`)
	if err != nil {
		t.Fatal(err)
	}
	var batches []*conversation.WriteBatch
	for _, c := range claimed {
		r := request(c.Convo, conversation.Send{Ciphertext: []byte("one")})
		change, next, err := conversation.Decide(env(), c.State, r)
		if err != nil {
			t.Fatal(err)
		}
		wb := conversation.NewWriteBatch(c.Convo, c.State, c.Fence)
		wb.Add(change, next)
		batches = append(batches, wb)
	}
	got, err := s.Append(t.Context(), batches)
	if err != nil {
		t.Fatal(err)
	}
	want := []persistence.AppendOutcome{persistence.Appended, persistence.Failed, persistence.Appended}
	for i, convo := range convos {
		if got[i] != want[i] {
			t.Errorf("%s: outcome %d, want %d", convo, got[i], want[i])
		}
		if p := readLog(t, s, persistence.MessagesQuery{Convo: convo}); len(p.Messages) != 1 {
			t.Errorf("%s: got %d messages, want 1", convo, len(p.Messages))
		}
	}
	// The next claim continues after the last row.
	claimed, err = s.Claim(t.Context(), session.ID, []string{"bb"})
	if err != nil || claimed[0].State.Seq != 1 {
		t.Fatalf("claim again: got seq %d, %v; want seq 1", claimed[0].State.Seq, err)
	}
}
