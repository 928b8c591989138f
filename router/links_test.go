package router

import (
	"fmt"
	"testing"
	"time"

	"catbird/conversation"
	"catbird/mls"
	"catbird/mls/mlstest"
)

var linkKey = mlstest.NewClient(mls.SuiteX25519AES128, "")

func linkBody() obj {
	return obj{"convoId": group, "linkKey": linkKey.SignatureKey, "record": bytesObject("record"), "expiresAt": time.Now().AddDate(0, 0, 30)}
}

// createLink creates the protected test conversation, with a link of alice.
func createLink(e *env) {
	createProtectedConvo(e)
	e.post(alice, "putLink", linkBody()).want(e.t, "")
}

func joinBody(did string) obj {
	return obj{"creator": alice, "linkKey": linkKey.SignatureKey, "signature": linkKey.Sign("blue.catbird.mls.joinRequest", []byte(did))}
}

func fillLink(e *env) {
	createLink(e)
	for i := range conversation.MaxJoinRequests {
		did := fmt.Sprint("did:plc:visitor", i)
		e.post(did, "requestToJoin", joinBody(did)).want(e.t, "")
	}
}

func TestLinksRefuseBadInput(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	createLink(e)
	for _, tt := range []struct {
		method, field string
		value         any
		want          conversation.Code
	}{
		{"putLink", "linkKey", make([]byte, 31), conversation.InvalidRequest},
		{"putLink", "record", "", conversation.InvalidRequest},
		{"putLink", "record", make([]byte, conversation.MaxLinkRecord+1), conversation.MessageTooLarge},
		{"putLink", "expiresAt", nil, conversation.InvalidRequest},
		{"putLink", "expiresAt", time.Now().Add(-time.Minute), conversation.InvalidRequest},
		{"putLink", "expiresAt", time.Now().AddDate(0, 0, 32), conversation.ExpirationTooFar},
		{"deleteLink", "linkKey", "", conversation.InvalidRequest},
		{"refuseJoinRequest", "did", "carol", conversation.InvalidRequest},
		{"requestToJoin", "creator", "alice", conversation.InvalidRequest},
		{"requestToJoin", "creator", bob, conversation.LinkNotFound},
		{"requestToJoin", "signature", "", conversation.LinkNotFound},
		{"requestToJoin", "signature", linkKey.Sign("another label", []byte(alice)), conversation.LinkNotFound},
	} {
		body := linkBody()
		if tt.method == "requestToJoin" {
			body = joinBody(alice)
		}
		body[tt.field] = tt.value
		e.post(alice, tt.method, body).want(t, tt.want)
	}
}

func TestOnlyMembersFindFormerMembers(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	createLink(e)
	query := []string{"convoId", group, "dids", alice, "dids", carol}
	if former, ok := e.get(alice, "getReachable", query...).want(t, "").body["former"]; ok {
		t.Errorf("a member and a stranger count as the former members %v", former)
	}
	e.get(carol, "getReachable", query...).want(t, conversation.NotMember)
}

func TestLinksAlwaysHaveTheirArrays(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	createLink(e)
	if got := fmt.Sprint(e.get(carol, "getLinks").want(t, "").body); got != "map[asked:[] links:[]]" {
		t.Errorf("an account without links got %s", got)
	}
	link := e.get(alice, "getLinks").want(t, "").list("links")[0]
	if fmt.Sprint(link["requests"]) != "[]" || fromBytesObject(t, link["record"]) != "record" {
		t.Errorf("got the link %v", link)
	}
}
