package router

import (
	"encoding/base64"
	"net/url"
	"reflect"
	"testing"

	"catbird/conversation"
	"catbird/persistence"
	"catbird/router/moderation"
)

// checkLink calls /xrpc/_link without a token.
func (e *env) checkLink(creator, key string) response {
	e.t.Helper()
	return e.serve(newRequest("GET", "/xrpc/_link?"+url.Values{"creator": {creator}, "linkKey": {key}}.Encode(), ""))
}

func TestLinkCheckNeedsOnlyThePublicKey(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	key := base64.StdEncoding.EncodeToString(linkKey.SignatureKey)
	e.checkLink(alice, key).want(t, conversation.LinkNotFound)
	fillLink(e)
	if got, want := e.checkLink(alice, key).want(t, "").body, (obj{"convoId": group, "full": true}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	e.checkLink(bob, key).want(t, conversation.LinkNotFound)
	for _, bad := range [][2]string{{"alice", key}, {alice, "?"}, {alice, "AAAA"}, {alice, ""}} {
		e.checkLink(bad[0], bad[1]).want(t, conversation.InvalidRequest)
	}
	e.post(alice, "deleteLink", obj{"linkKey": linkKey.SignatureKey}).want(t, "")
	e.checkLink(alice, key).want(t, conversation.LinkNotFound)
}

func TestLinksSayWhetherTheyAdmitToAPrivateService(t *testing.T) {
	t.Parallel()
	e := newEnv(t, func(c *Config) {
		policy := moderation.Policy{Private: true, Allowed: []string{alice, bob, carol}, Contact: "@host.example.org"}
		c.Gate = moderation.NewGate(c.Store.(moderation.GateStore), policy, func() {})
	})
	createLink(e)
	for _, mayInvite := range []bool{false, true} {
		if _, err := e.rt.config.Gate.SetAccess(t.Context(), alice, persistence.ActionAllow, mayInvite); err != nil {
			t.Fatal(err)
		}
		want := map[string]any{"mayInvite": mayInvite, "contact": "@host.example.org"}
		for _, a := range []response{e.checkLink(alice, base64.StdEncoding.EncodeToString(linkKey.SignatureKey)), e.get(alice, "getLinks")} {
			if got := a.want(t, "").body["private"]; !reflect.DeepEqual(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
		}
	}
}
