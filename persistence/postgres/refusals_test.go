package postgres

import (
	"crypto/sha256"
	"errors"
	"slices"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func TestFilesAndInvitationsShareATransaction(t *testing.T) {
	s, conn := newStore(t)
	const alice = "did:plc:alice"
	file := func(convo string) conversation.Command {
		id, err := s.CreateUpload(timeout(t), persistence.NewUpload{
			ID: conversation.NewUploadID(), Account: alice, Convo: convo, Size: 1, SHA256: []byte("hash"), Life: time.Hour, Quota: 10, MaxCount: 10,
		})
		if err := errors.Join(err, s.ConfirmUploads(timeout(t), alice, []string{id})); err != nil {
			t.Fatal(err)
		}
		return conversation.Send{Ciphertext: []byte("x"), Attachments: []string{id}}
	}
	invitation := func(convo string) conversation.Command {
		did, hash := "did:plc:"+convo, sha256.Sum256([]byte(convo))
		if _, err := conn.Exec(timeout(t), `INSERT INTO catbird_key_packages (did, cipher_suite, key_data, key_package_hash, expires_at)
			VALUES ($1, $2, '', encode($3, 'hex'), now() + interval '1 day')`, did, suite, hash[:]); err != nil {
			t.Fatal(err)
		}
		return conversation.AddMembers{DIDs: []string{did}, KeyPackages: []conversation.KeyPackageRef{{DID: did, Hash: hash[:]}}}
	}
	text := func(string) conversation.Command { return message("x") }
	ses := session(t, s)
	var batches []*conversation.WriteBatch
	for convo, command := range map[string]func(string) conversation.Command{"aa": text, "bb": file, "cc": file, "dd": invitation, "ee": invitation} {
		newConvo(t, s, convo, alice)
		batches = append(batches, batchOf(t, claim(t, s, ses, convo), request(convo, alice, command(convo))))
	}
	out, err := s.Append(timeout(t), batches)
	if err != nil || !slices.Equal(out, slices.Repeat([]persistence.AppendOutcome{persistence.Appended}, len(batches))) {
		t.Fatalf("got %v, %v; want all appended", out, err)
	}
	if n := value[int](t, conn, `SELECT count(DISTINCT xmin::text)::int FROM messages`); n != 1 {
		t.Errorf("the append took %d transactions, want 1", n)
	}
}
