package transport

import (
	"context"
	"sync/atomic"
	"testing"

	"catbird/conversation"
)

// The node moves to another database while it executes the first request.
func TestResponseIsVoidIfTheCallerIsNoLongerServed(t *testing.T) {
	var executed atomic.Int64
	n := startNode(t, &fakeHandler{serve: func(_ context.Context, r Request) Response {
		executed.Add(1)
		return served(r)
	}}, func(s *Server) {
		s.cfg.Serves = func(node string) bool { return node == "a" && executed.Load() == 0 }
	})
	c := newTestClient(t, nil)
	resp, err := c.Call(testContext(t), "b", n.address, newSendRequest("1", 10))
	if err != nil || resp.Status != Refused || resp.Refusal.Code != conversation.OutcomeUnknown {
		t.Errorf("got %+v, %v, want OutcomeUnknown", resp, err)
	}
	for _, r := range []Request{newSendRequest("2", 10), newSendRequest("3", 2*largeRequest), newEpochRequest("00aa"), {Offer: []string{"00aa"}}} {
		if resp, err := c.Call(testContext(t), "b", n.address, r); err != nil || resp.Status != NotOwner {
			t.Errorf("got %+v, %v, want NotOwner", resp, err)
		}
	}
	if n := executed.Load(); n != 1 {
		t.Errorf("%d requests were executed, want 1", n)
	}
}
