package postgres

import (
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func TestFilesGoWithTheirConversation(t *testing.T) {
	const convo, alice = "aa", "did:plc:alice"
	s, conn := newStore(t)
	newConvo(t, s, convo, alice)
	id, err := s.CreateUpload(timeout(t), persistence.NewUpload{
		ID: conversation.NewUploadID(), Account: alice, Convo: convo, Size: 1, SHA256: []byte{1}, Life: time.Hour, Quota: 1, MaxCount: 1,
	})
	if err == nil {
		err = s.ConfirmUploads(timeout(t), alice, []string{id})
	}
	if err != nil {
		t.Fatal(err)
	}
	execute(t, s, convo, alice, conversation.Send{Ciphertext: []byte("m"), Attachments: []string{id}})
	run(t, conn, `DELETE FROM conversations WHERE id = $1`, convo)
	if got, err := s.TakeExpiredUploads(timeout(t), time.Hour, 10); err != nil || len(got) != 1 || got[0].ID != id {
		t.Errorf("got the expired uploads %v, %v; want %s", got, err, id)
	}
}
