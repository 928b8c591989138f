package session

import (
	"testing"
	"time"

	"catbird/persistence"
)

func TestPresence(t *testing.T) {
	m, start := &Manager{}, time.Now()
	now := start
	read := func(sessions ...persistence.Session) {
		now = now.Add(time.Second)
		m.detector.observe(now, now, sessions, "")
	}
	want := func(node, address string, since time.Time, want Presence) {
		t.Helper()
		if got := m.Presence(node, address, since); got != want {
			t.Errorf("presence of %s at %q = %d, want %d", node, address, got, want)
		}
	}
	a := persistence.Session{ID: "1", Node: "a", Address: "a:1", TTL: time.Minute}
	want("a", "", start, Listed)
	read(a)
	read(a)
	want("a", "a:1", start, Listed) // as in a copy
	want("b", "", start, Absent)

	a.Counter++
	read(a, persistence.Session{ID: "2", Node: "b", TTL: time.Minute})
	want("a", "a:1", start, Renewing)
	want("a", "elsewhere:1", start, Absent)
	want("b", "", start, Renewing)

	replaced := now.Add(time.Millisecond)
	a.Counter-- // the new database lags
	read(a)
	want("a", "a:1", replaced, Listed)
}
