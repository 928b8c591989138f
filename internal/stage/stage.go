// Package stage measures where a request spends its time, so that the log can give the cause of a slow one.
package stage

import (
	"context"
	"slices"
	"time"
)

// Stage is a part of a request's work.
type Stage uint8

// The stages of a request. It begins in Admission, and can enter each several times.
const (
	Admission Stage = iota
	Turn
	Body
	Store
	Actor
	Peer
	Handoff
	Response
)

var causes = [...]string{
	Admission: "verifying the token and the account",
	Turn:      "waiting behind other connecting clients",
	Body:      "receiving the request from the client",
	Store:     "waiting for the database, or for a service such as the store for files",
	Actor:     "waiting for the conversation's actor to store this change and earlier ones",
	Peer:      "waiting for the node that owns the conversation",
	Handoff:   "waiting for the conversation to get a reachable owner",
	Response:  "sending the response to the client",
}

// Timer adds up the time of each stage. Only the goroutine that serves the request may use it.
type Timer struct {
	current Stage
	since   time.Time
	spent   [len(causes)]time.Duration
}

// Key is the key of a request's *Timer in its context.
type Key struct{}

// Enter ends the current stage and begins s. The first call starts the Timer.
func (t *Timer) Enter(s Stage) {
	now := time.Now()
	if !t.since.IsZero() {
		t.spent[t.current] += now.Sub(t.since)
	}
	t.current, t.since = s, now
}

// Enter calls [Timer.Enter] if ctx has a Timer.
func Enter(ctx context.Context, s Stage) {
	if t, ok := ctx.Value(Key{}).(*Timer); ok {
		t.Enter(s)
	}
}

// Longest describes the stage that has taken the most time.
func (t *Timer) Longest() string {
	t.Enter(t.current)
	return causes[slices.Index(t.spent[:], slices.Max(t.spent[:]))]
}
