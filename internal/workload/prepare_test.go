package workload

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	catbird "catbird/clients/go"
	"catbird/conversation"
)

func TestLargeRunStaysWithinTheLimitsOfInvitations(t *testing.T) {
	cfg := Config{
		BaseURLs: []string{"http://127.0.0.1:1"}, Token: catbird.HS256([]byte("secret"), ""), Duration: time.Second,
		Conversations: 200, Members: 500,
	}
	for i := range 2000 {
		cfg.DIDs = append(cfg.DIDs, fmt.Sprint("did:plc:load", i))
	}
	e, err := New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	invited := map[string]int64{}
	for i := range cfg.Conversations {
		c := e.newConvo(i)
		if invited[c.creator()] += int64(len(c.Members) - 1); invited[c.creator()] > conversation.DefaultInvitationLimits().Inviter {
			t.Fatalf("%s invites %d accounts", c.creator(), invited[c.creator()])
		}
	}
}

func TestTimeoutLimitsEachRequestOfALargeConversation(t *testing.T) {
	for delay, want := range map[time.Duration]error{time.Second: nil, 3 * time.Second: context.DeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeServer()
			f.before = func(string) { time.Sleep(delay) } //nolint:forbidigo // advances the clock of synctest
			cfg := f.config()
			cfg.Members, cfg.Timeout = 500, 2*time.Second
			e, err := New(cfg)
			if err != nil {
				t.Fatal(err)
			}
			defer e.Close()
			if err := e.Prepare(t.Context()); !errors.Is(err, want) {
				t.Errorf("with responses after %v: got %v, want %v", delay, err, want)
			}
		})
	}
}
