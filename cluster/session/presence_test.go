package session

import (
	"testing"
	"time"

	"catbird/persistence"
)

func TestRenewing(t *testing.T) {
	m, start := &Manager{}, time.Now()
	now := start
	read := func(sessions ...persistence.Session) {
		now = now.Add(time.Second)
		m.detector.observe(now, now, sessions, "")
	}
	want := func(node, address string, since time.Time, want bool) {
		t.Helper()
		if got := m.Renewing(node, address, since); got != want {
			t.Errorf("Renewing(%s, %q) = %v, want %v", node, address, got, want)
		}
	}
	a := persistence.Session{ID: "1", Node: "a", Address: "a:1", TTL: time.Minute}
	want("a", "", start, false)
	read(a)
	read(a)
	want("a", "a:1", start, false) // the session exists but is not renewed, as in a copy of the database
	want("b", "", start, false)

	a.Counter++
	read(a, persistence.Session{ID: "2", Node: "b", TTL: time.Minute})
	want("a", "a:1", start, true)
	want("a", "elsewhere:1", start, false)
	want("b", "", start, true)

	replaced := now.Add(time.Millisecond)
	a.Counter-- // the new database lags
	read(a)
	want("a", "a:1", replaced, false)
}
