package postgres

import (
	"testing"

	"catbird/conversation"
)

func TestRosterHasADeviceThatWasRemovedDuringAJoin(t *testing.T) {
	s, conn := newStore(t)
	const alice, bob = "did:plc:alice", "did:plc:bob"
	newConvo(t, s, "aa", alice)
	run(t, conn, `INSERT INTO catbird_devices (account, did, id) VALUES ($1, $1, 'phone')`, bob)
	run(t, conn, `INSERT INTO catbird_access_tokens (hash, account, did, device, expires_at) VALUES ('h', $1, $1, 'phone', now())`, bob)
	run(t, conn, `BEGIN; SELECT FROM catbird_access_tokens FOR UPDATE`) // stops the removal after the trigger
	removed := make(chan error, 1)
	go func() {
		_, err := s.RemoveDevice(timeout(t), bob, "phone")
		removed <- err
	}()
	for waiting := false; !waiting && len(removed) == 0; {
		waiting = value[bool](t, conn, `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid)))`)
	}
	execute(t, s, "aa", alice, conversation.AddMembers{DIDs: []string{bob}})
	before, err := s.Roster(timeout(t), "aa", alice, "")
	if err != nil {
		t.Fatal(err)
	}
	run(t, conn, `COMMIT`)
	if err := <-removed; err != nil {
		t.Fatal(err)
	}
	if r, err := s.Roster(timeout(t), "aa", alice, before.Cursor); err != nil || !r.Partial || len(r.Members) != 2 || !r.Members[1].Changed {
		t.Errorf("got %+v, %v, want a change of bob", r, err)
	}
}

// A transaction that commits late has a lower number than changes that the reader has seen.
func TestRosterHasALateCommit(t *testing.T) {
	s, conn := newStore(t)
	const alice, bob, carol = "did:plc:alice", "did:plc:bob", "did:plc:carol"
	newConvo(t, s, "aa", alice, bob)
	run(t, conn, `BEGIN; INSERT INTO catbird_devices (account, did, id) VALUES ('did:plc:bob', 'did:plc:bob', 'phone')`)
	execute(t, s, "aa", alice, conversation.AddMembers{DIDs: []string{carol}})
	before, err := s.Roster(timeout(t), "aa", alice, "")
	if err != nil {
		t.Fatal(err)
	}
	run(t, conn, `COMMIT`)
	if r, err := s.Roster(timeout(t), "aa", alice, before.Cursor); err != nil || len(r.Members) != 2 || r.Members[1].DID != bob || !r.Members[1].Changed {
		t.Errorf("got %+v, %v, want a change of bob, and none of carol", r, err)
	}
}

// The legacy server, and nodes that run during the migration, may lack privileges on the new tables.
func TestTriggersNeedNoPrivileges(t *testing.T) {
	s, conn := newStore(t)
	newConvo(t, s, "aa", "did:plc:alice")
	role := value[string](t, conn, `SELECT quote_ident('triggers_' || current_database())`)
	run(t, conn, `BEGIN; CREATE ROLE `+role+`; GRANT ALL ON conversations, members, catbird_devices, catbird_blocks TO `+role+`; SET LOCAL ROLE `+role)
	run(t, conn, `INSERT INTO conversations (id, creator_did) VALUES ('bb', 'did:plc:bob'); INSERT INTO members (convo_id, member_did) VALUES ('aa', 'did:plc:bob');
		INSERT INTO catbird_devices VALUES ('did:plc:bob', 'did:plc:bob', ''); INSERT INTO catbird_blocks VALUES ('did:plc:bob', 'did:plc:eve');
		UPDATE members SET left_at = now(); RESET ROLE`)
	if n := value[int](t, conn, `SELECT count(*)::int FROM catbird_departures`); n != 2 {
		t.Errorf("got %d departures, want 2", n)
	}
	run(t, conn, `ROLLBACK`)
}

// An actor stores a message without changing its sender's row.
func TestRosterHasAnInviteeWhoseMessageIsNotCountedYet(t *testing.T) {
	s, conn := newStore(t)
	const alice, bob = "did:plc:alice", "did:plc:bob"
	newConvo(t, s, "aa", alice, bob)
	execute(t, s, "aa", bob, message("accepts"))
	run(t, conn, `UPDATE members SET catbird_invited = true WHERE member_did = $1`, bob)
	before, err := s.Roster(timeout(t), "aa", alice, "")
	if err != nil {
		t.Fatal(err)
	}
	run(t, conn, `UPDATE conversations SET catbird_folded_seq = 0`)
	r, err := s.Roster(timeout(t), "aa", alice, before.Cursor)
	if err != nil || len(r.Members) != 2 || !r.Members[1].Changed || r.Members[1].Invited {
		t.Errorf("got %+v, %v, want bob's acceptance", r, err)
	}
}
