package postgres

import "testing"

// Release 21f0b9e could give the creator's role to an invitee.
func TestMigrationPassesCreatorToAcceptedMember(t *testing.T) {
	t.Parallel()
	const alice, bob, carol = "did:plc:alice", "did:plc:bob", "did:plc:carol"
	s, conn := newStore(t)
	want := map[string]string{"aa": alice, "bb": bob, "cc": carol}
	for convo := range want {
		newConvo(t, s, convo, alice, bob, carol)
	}
	execute(t, s, "bb", bob, message("accepts"))
	execute(t, s, "cc", carol, message("accepts"))
	run(t, conn, `UPDATE conversations SET creator_did = $1`, bob)
	run(t, conn, `UPDATE members SET left_at = now() WHERE member_did = $1 AND convo_id = 'cc'`, alice)
	run(t, conn, `UPDATE members SET catbird_invited = true WHERE member_did <> $1`, alice) // as before the messages are counted
	migration, err := migrations.ReadFile("migrations/00017_groups.sql")
	if err != nil {
		t.Fatal(err)
	}
	run(t, conn, string(migration))
	for convo, creator := range want {
		if got := value[string](t, conn, `SELECT creator_did FROM conversations WHERE id = $1`, convo); got != creator {
			t.Errorf("%s: got the creator %s, want %s", convo, got, creator)
		}
	}
}
