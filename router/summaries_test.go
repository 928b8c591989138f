package router

import (
	"net/http"
	"slices"
	"testing"

	"catbird/conversation"
	"catbird/router/moderation"
)

func TestARemovalStopsNotificationsAndDeviceChecksAtEveryNode(t *testing.T) {
	for _, query := range []string{"getConvos?", "getMessages?withConvo=true&", "getDevices?deviceId=phone&"} {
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

func TestABanStopsNotificationsWithAKeptSession(t *testing.T) {
	e := newEnv(t, func(c *Config) {
		c.Gate = moderation.NewGate(c.Store.(moderation.GateStore), moderation.Policy{}, func() {})
	})
	e.createConvo(bob)
	r := newRequest(http.MethodGet, "/xrpc/"+Prefix+"getMessages?withConvo=true&convoId="+group, "")
	r.Header.Set("Authorization", "Bearer "+e.createSession(bob))
	e.serve(r).want(t, "")
	if err := e.rt.config.Gate.Ban(t.Context(), bob, ""); err != nil {
		t.Fatal(err)
	}
	e.serve(r).want(t, conversation.AccountBanned)
}

func TestInvalidNotificationsAreRefused(t *testing.T) {
	e := newEnv(t, nil)
	for _, text := range []string{group, "1:", ":" + group, "-1:" + group, "1:a b"} {
		e.get(bob, "getOutdated", "notifications", text).want(t, conversation.InvalidRequest)
	}
	e.get(bob, "getOutdated", slices.Repeat([]string{"notifications", "1:" + group}, conversation.MaxPage+1)...).want(t, conversation.InvalidRequest)
}
