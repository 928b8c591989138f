package postgres

import (
	"testing"
	"time"

	"catbird/conversation"
	"catbird/persistence"
)

func TestBackupTakesTwoRoundTrips(t *testing.T) {
	const alice = "did:plc:alice"
	s, _ := newStore(t)
	var uploads []string
	for revision := range int64(3) {
		before := s.main.p.Stat().AcquireCount() // one for each pipeline; a transaction follows only a pipeline that stored nothing
		id, err := s.CreateUpload(timeout(t), persistence.NewUpload{
			ID: conversation.NewUploadID(), Account: alice, Backup: "a", Size: 1, SHA256: []byte("hash"), Life: time.Hour, Quota: 10, MaxCount: 10,
		})
		if err != nil {
			t.Fatal(err)
		}
		uploads = append(uploads[max(len(uploads)-1, 0):], id) // keeps one, and replaces one
		b := persistence.Backup{ID: "a", Revision: revision + 1, UpdatedAt: time.Now(), Manifest: []byte("m"), Uploads: uploads, Arrived: []string{id}}
		if err := s.PutBackup(timeout(t), alice, b); err != nil {
			t.Fatal(err)
		}
		if n := s.main.p.Stat().AcquireCount() - before; n != 2 {
			t.Errorf("revision %d: %d round trips, want 2", b.Revision, n)
		}
	}
}
