package postgres

import (
	"fmt"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
)

// Earlier versions only delete the row of a device.
func TestRemovalByAnEarlierVersionIsRecorded(t *testing.T) {
	s, conn := newStore(t)
	const bob = "did:plc:bob"
	run(t, conn, `INSERT INTO catbird_devices (account, did, id, removed) VALUES ($1, $1, 'phone', false)`, bob)
	if got, err := s.DeviceDetails(timeout(t), bob); err != nil || len(got) != 1 || got[0].RegisteredAt.IsZero() {
		t.Errorf("got devices %+v, %v, want one with a registration time", got, err)
	}
	run(t, conn, `DELETE FROM catbird_devices WHERE did = $1 AND id = 'phone'`, bob)
	if at, err := s.DeviceRemovedAt(timeout(t), bob, "phone"); err != nil || at == nil {
		t.Errorf("got removed at %v, %v, want a time", at, err)
	}
}

// The legacy server records only the time of a removal.
func TestPeriodEndedByTheLegacyServer(t *testing.T) {
	s, conn := newStore(t, withLegacyServer)
	const alice, bob = "did:plc:alice", "did:plc:bob"
	newConvo(t, s, "aa", alice, bob)
	sent := execute(t, s, "aa", alice, message("for bob"))
	run(t, conn, `UPDATE members SET left_at = $2 WHERE member_did = $1`, bob, sent.At)
	execute(t, s, "aa", alice, message("not for bob"))
	execute(t, s, "aa", alice, conversation.AddMembers{DIDs: []string{bob}})
	p := readPage(t, s, persistence.MessagesQuery{Convo: "aa", Caller: bob})
	if len(p.Messages) != 2 || fmt.Sprint(p.Periods) != "[{0 1 false} {3 3 true}]" {
		t.Errorf("got %d messages in the periods %v, want seq 1 and 3", len(p.Messages), p.Periods)
	}
}
