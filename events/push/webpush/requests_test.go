package webpush

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"catbird/events/push"
	"catbird/persistence"
)

func TestRequestToJoinReplacesNoMessage(t *testing.T) {
	request := push.Notification{DID: endpoint, ConvoID: "aa", Unread: 2, Request: true}
	text, err := (&message{Notification: request, target: &persistence.PushTarget{}}).payload(0)
	for _, want := range []string{`"title":"New request to join"`, `"tag":"request:aa"`, `"kind":"request"`, `"convoId":"aa","seq":0,"unread":2`} {
		if err != nil || !strings.Contains(string(text), want) {
			t.Errorf("got %s, %v; want %s", text, err, want)
		}
	}
	simulate(t, always(http.StatusCreated), func(t *testing.T, w *world) {
		if err := w.Send(t.Context(), "", []push.Notification{request, {DID: endpoint, ConvoID: "aa", Seq: 1}}); err != nil {
			t.Fatal(err)
		}
		if sent := w.after(time.Second); len(sent) != 2 || sent[0].Header.Get("Topic") == sent[1].Header.Get("Topic") {
			t.Errorf("got %d pushes, want two with different topics", len(sent))
		}
	})
}
