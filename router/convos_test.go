package router

import (
	"strings"
	"testing"

	"catbird/conversation"
	"catbird/test/tier"
)

func TestMembersOnly(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo(bob)
	e.post(alice, "leaveConvo", obj{"convoId": group, "targetDid": bob, "commit": base64Of("c"), "groupInfo": base64Of("i")}).want(t, "")
	for _, did := range []string{bob, carol} { // a former member and a non-member
		for convo, want := range map[string]conversation.Code{group: conversation.NotMember, "ff": conversation.ConvoNotFound} {
			e.get(did, "getMembers", "convoId", convo).want(t, want)
			e.get(did, "getGroupInfo", "convoId", convo).want(t, want)
			e.post(did, "acceptConvo", obj{"convoId": convo}).want(t, want)
		}
	}
}

func TestGroupInfo(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	in := obj{"groupId": group, "convoId": group, "cipherSuite": suite, "didList": []string{bob}, "targetDid": bob}
	for epoch, method := range []string{"createConvo", "addMembers", "leaveConvo", "commit"} {
		in["groupInfo"] = base64Of(method)
		e.post(alice, method, in).want(t, "")
		if a := e.get(alice, "getGroupInfo", "convoId", group).want(t, ""); a.body["groupInfo"] != in["groupInfo"] || a.num("epoch") != int64(epoch) {
			t.Errorf("after %s: %s", method, a.raw)
		}
		in["commit"] = base64Of("c")
	}
	in["groupInfo"] = make([]byte, conversation.MaxGroupInfo+1)
	e.post(alice, "commit", in).want(t, conversation.MessageTooLarge)
	delete(in, "groupInfo")
	e.post(alice, "commit", in).want(t, "")
	e.get(alice, "getGroupInfo", "convoId", group).want(t, conversation.GroupInfoNotFound)
}

// The largest commit, welcome and GroupInfo fit into one body, and into one account's memory.
func TestLargestAddMembers(t *testing.T) {
	tier.More(t)
	t.Parallel()
	e := newBareEnv(t, func(c *Config) { c.Memory = 1 })
	field := func(name string, size int) string {
		return `,"` + name + `":"` + strings.Repeat("A", (size*4+2)/3) + `"`
	}
	e.callWithToken(alice, "POST", "addMembers", `{"convoId":"aa","didList":["`+bob+`"]`+field("commit", conversation.MaxCommit)+
		field("welcomeMessage", conversation.MaxWelcome)+field("groupInfo", conversation.MaxGroupInfo)+"}").want(t, "")
}

func TestConsent(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo(bob, carol)
	e.send(alice, 0, "hello").want(t, "")
	e.get(bob, "getMembers", "convoId", group).wantEach(t, "members", "addedBy", alice, alice, alice)
	for _, did := range []string{bob, carol} {
		e.get(did, "getConvos", "accepted", "true").wantEach(t, "conversations", "id")
		e.get(did, "getConvos", "accepted", "false").wantEach(t, "conversations", "accepted", false)
		e.get(did, "getConvos").wantEach(t, "conversations", "unreadCount", 1.0)
	}
	for range 2 {
		e.post(bob, "acceptConvo", obj{"convoId": group}).want(t, "")
	}
	e.send(carol, 0, "hi").want(t, "")
	for _, did := range []string{alice, bob, carol} {
		e.get(did, "getConvos", "accepted", "true").wantEach(t, "conversations", "accepted", true)
		e.get(did, "getConvos", "accepted", "false").wantEach(t, "conversations", "id")
	}
}

func TestReplaceConvo(t *testing.T) {
	t.Parallel()
	e := newEnv(t, nil)
	e.createConvo(bob)
	for convo, members := range map[string][]string{"a1": {alice, dave}, "a2": {alice}, "b1": {bob, alice}, "b2": {bob, alice}, "c1": {carol}} {
		e.post(members[0], "createConvo", obj{"groupId": convo, "cipherSuite": suite, "initialMembers": members}).want(t, "")
	}
	e.post(bob, "leaveConvo", obj{"convoId": "b2"}).want(t, "")
	for _, step := range []struct {
		name, caller, convo, successor, key string
		want                                conversation.Code
	}{
		{"by a non-member", carol, group, "c1", "", conversation.NotMember},
		{"membership before the successor", carol, group, "ff", "", conversation.NotMember},
		{"by a member who cannot remove others", bob, group, "b1", "", conversation.NotAuthorized},
		{"unknown conversation", alice, "ff", "a1", "", conversation.ConvoNotFound},
		{"unknown successor", alice, group, "ff", "", conversation.ConvoNotFound},
		{"successor of a non-member", alice, group, "c1", "", conversation.NotAuthorized},
		{"successor of another member", alice, group, "b1", "k", conversation.NotAuthorized},
		{"successor whose creator left", alice, group, "b2", "", conversation.NotAuthorized},
		{"with itself", alice, group, strings.ToUpper(group), "", conversation.InvalidRequest},
		{"first call", alice, group, "A1", "k", ""},
		{"retry", alice, group, "a1", "k", ""},
		{"reused key", alice, group, "a2", "k", conversation.IdempotencyConflict},
		{"second call", alice, group, "a2", "", conversation.ConvoReplaced},
		{"replacement before the successor", alice, group, "ff", "", conversation.ConvoReplaced},
		{"cycle", alice, "a1", group, "", conversation.InvalidRequest},
		{"second predecessor", alice, "a2", "a1", "", conversation.InvalidRequest},
		{"chain", alice, "a1", "a2", "", ""},
		{"retry after the successor was replaced", alice, group, "a1", "k", ""},
	} {
		if a := e.post(step.caller, "replaceConvo", obj{"convoId": step.convo, "newConvoId": step.successor, "idempotencyKey": step.key}); a.code() != step.want {
			t.Fatalf("%s: got %s, want %q", step.name, a.raw, step.want)
		}
	}
	e.get(dave, "getConvos").wantEach(t, "conversations", "replaces", group).wantEach(t, "conversations", "replacedBy", "a2")

	e.send(bob, 0, "x").want(t, conversation.ConvoReplaced)
	for _, method := range []string{"commit", "addMembers", "leaveConvo"} {
		e.post(alice, method, obj{"convoId": group, "commit": base64Of("c"), "didList": []string{carol}, "targetDid": bob}).want(t, conversation.ConvoReplaced)
	}
	e.get(bob, "getMessages", "convoId", group).want(t, "")
	e.post(alice, "leaveConvo", obj{"convoId": group}).want(t, "")
	e.post(alice, "replaceConvo", obj{"convoId": group, "newConvoId": "a1", "idempotencyKey": "k"}).want(t, "") // a late retry
}
