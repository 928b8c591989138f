package postgres

import (
	"testing"
	"time"

	"catbird/persistence"
)

// A node can die or stop before it has saved a report.
func TestSessionWithoutReportShowsItsExpiry(t *testing.T) {
	s, otherProcess := newStore(t)
	for _, name := range []string{"died", "stopped"} {
		if err := s.StartSession(t.Context(), persistence.Session{ID: name, Node: name, Address: "h:1", TTL: time.Second}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := otherProcess.Exec(t.Context(), `UPDATE catbird_sessions SET ended = true, ended_at = now() WHERE id = 'died'`); err != nil {
		t.Fatal(err)
	}
	if err := s.EndSession(t.Context(), "stopped"); err != nil {
		t.Fatal(err)
	}
	got, err := s.NodeRecords(t.Context())
	if err != nil || len(got) != 2 || got[0].Report != "{}" || got[1].Report != "" {
		t.Errorf("got %+v, %v; want a report only for the node that died", got, err)
	}
}
