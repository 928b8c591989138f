package router

import (
	"net/http"
	"slices"
	"testing"

	"catbird/conversation"
)

func TestARemovalStopsNotificationsAtEveryNode(t *testing.T) {
	for _, query := range []string{"getConvos?", "getMessages?withConvo=true&"} {
		e := newEnv(t, nil)
		e.createConvo(bob)
		session := e.post(bob, "createSession", obj{"deviceId": "phone"}).want(t, "").body["accessToken"].(string)
		read := func() response {
			r := newRequest(http.MethodGet, "/xrpc/"+Prefix+query+"convoId="+group, "")
			r.Header.Set("Authorization", "Bearer "+session)
			return e.serve(r)
		}
		read().want(t, "")
		if _, err := e.store.RemoveDevice(t.Context(), bob, "phone"); err != nil { // as another node does
			t.Fatal(err)
		}
		read().want(t, conversation.ExpiredToken)
	}
}

func TestInvalidNotificationsAreRefused(t *testing.T) {
	e := newEnv(t, nil)
	for _, text := range []string{group, "1:", ":" + group, "-1:" + group, "1:a b"} {
		e.get(bob, "getOutdated", "notifications", text).want(t, conversation.InvalidRequest)
	}
	e.get(bob, "getOutdated", slices.Repeat([]string{"notifications", "1:" + group}, conversation.MaxPage+1)...).want(t, conversation.InvalidRequest)
}
