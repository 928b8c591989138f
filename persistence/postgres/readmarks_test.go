package postgres

import (
	"errors"
	"testing"

	"catbird/persistence"
)

// A batch stores the other marks without waiting for a locked member.
func TestMarksSkipALockedMember(t *testing.T) {
	s, conn := newStore(t)
	dids := newGroup(t, s, "aa", 4)
	execute(t, s, "aa", dids[0], message("x"))
	tx, err := conn.Begin(timeout(t))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := tx.Exec(timeout(t), lockMemberSQL, "aa", dids[1]); err != nil {
		t.Fatal(err)
	}
	var marks []*persistence.ReadMark
	for _, did := range dids[1:] {
		marks = append(marks, &persistence.ReadMark{Convo: "aa", Caller: did, Seq: 1})
	}
	if err := errors.Join(s.writeMarks(timeout(t), marks), tx.Rollback(timeout(t))); err != nil {
		t.Fatal(err)
	}
	if !errors.Is(marks[0].Err, errMarkSkipped) || marks[1].Marked != 1 || marks[2].Marked != 1 {
		t.Errorf("got %+v, %+v and %+v; want only the first one skipped", marks[0], marks[1], marks[2])
	}
	for i, want := range []int64{0, 1, 0, 0} {
		if got := unreadOfMember(t, s, "aa", dids[i]); got != want {
			t.Errorf("%s has %d unread, want %d", dids[i], got, want)
		}
	}
}

// A deletion that commits while a batch runs makes the numbers of the batch too low.
func TestMarksSkipAMemberWhoHasChanged(t *testing.T) {
	s, conn := newStore(t)
	dids := newGroup(t, s, "aa", 2)
	newGroup(t, s, "bb", 2)
	for _, convo := range []string{"aa", "bb", "bb", "bb"} {
		execute(t, s, convo, dids[0], message("x"))
	}
	if _, err := conn.Exec(timeout(t), `
		CREATE FUNCTION pause() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_advisory_xact_lock(1); RETURN NEW; END $$;
		CREATE TRIGGER pause BEFORE UPDATE ON members FOR EACH ROW WHEN (NEW.convo_id = 'aa') EXECUTE FUNCTION pause();
		SELECT pg_advisory_lock(1)`); err != nil {
		t.Fatal(err)
	}
	marks := []*persistence.ReadMark{{Convo: "aa", Caller: dids[1], Seq: 1}, {Convo: "bb", Caller: dids[1], Seq: 1}}
	done := make(chan error, 1)
	go func() { done <- s.writeMarks(timeout(t), marks) }()
	awaitLockWaiter(t, s)
	deleted := s.DeleteMessages(timeout(t), persistence.Deletion{Convo: "bb", Caller: dids[0], Seqs: []int64{3}})
	_, unlocked := conn.Exec(timeout(t), `SELECT pg_advisory_unlock(1)`)
	if err := errors.Join(deleted, unlocked, <-done); err != nil {
		t.Fatal(err)
	}
	if marks[0].Marked != 1 || !errors.Is(marks[1].Err, errMarkSkipped) {
		t.Fatalf("got %+v and %+v; want only the second one skipped", marks[0], marks[1])
	}
	markRead(t, s, "bb", dids[1], 1)
	if got := unreadOfMember(t, s, "bb", dids[1]); got != 1 {
		t.Errorf("%d messages are unread, want 1", got)
	}
}
