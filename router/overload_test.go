package router

import (
	"testing"
	"time"

	"catbird/conversation"
)

type backloggedStore struct {
	Store
	backlog *time.Duration
}

func (s backloggedStore) Backlog() time.Duration { return *s.backlog }

func TestALastingBacklogRefusesNewWorkFirst(t *testing.T) {
	var backlog time.Duration
	now, stored := time.Now(), 0
	e := newEnv(t, func(c *Config) {
		c.Store, c.Clock = backloggedStore{c.Store, &backlog}, func() time.Time { return now }
	})
	e.createConvo(bob)
	for _, step := range []struct {
		name           string
		after, backlog time.Duration
		start, read    conversation.Code
	}{
		{"a burst", 0, hardBacklogLimit, "", ""},
		{"it lasts", burstTolerance, backlogLimit, conversation.Overloaded, ""},
		{"it grows", 0, hardBacklogLimit, conversation.Overloaded, conversation.Overloaded},
		{"it shrinks", 0, backlogLimit - 1, "", ""},
		{"it returns at once", calmPeriod, backlogLimit, conversation.Overloaded, ""},
		{"a later burst", calmPeriod + 1, hardBacklogLimit, "", ""},
	} {
		t.Log(step.name)
		now, backlog = now.Add(step.after), step.backlog
		e.post(alice, "createSession", obj{}).want(t, step.start)
		e.get(alice, "getConvos").want(t, step.read)
		if sent := e.send(alice, 0, step.name).want(t, step.start); step.start == "" {
			stored++
		} else if sent.header.Get("Retry-After") != "1" {
			t.Errorf("got the headers %v, want Retry-After: 1", sent.header)
		}
	}
	if got := e.get(bob, "getMessages", "convoId", group).want(t, "").list("messages"); len(got) != stored {
		t.Errorf("the log has %d messages, want the %d that were accepted", len(got), stored)
	}
}
