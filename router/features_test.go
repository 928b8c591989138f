package router

import (
	"encoding/hex"
	"fmt"
	"testing"

	"catbird/conversation"
	"catbird/mls/mlstest"
)

// createProtectedConvo creates the test conversation as alice, and invites bob.
func createProtectedConvo(e *env) {
	id, _ := hex.DecodeString(group)
	creator := mlstest.NewClient(1, alice+"#phone", conversation.ExtensionRoles)
	roles := conversation.Roles{Admins: []string{alice}, Deviceless: []string{bob}}
	c := mlstest.NewGroup(id, creator).Commit(creator, mlstest.Change{Extensions: roles.Extensions()})
	e.post(alice, "createConvo", obj{
		"groupId": group, "cipherSuite": suite, "initialMembers": []string{bob}, "commit": c.Message, "groupInfo": c.Next.GroupInfo(true),
	}).want(e.t, "")
}

// protectedMessage returns a message for the first epoch of that conversation.
func protectedMessage() []byte {
	id, _ := hex.DecodeString(group)
	return mlstest.PrivateMessage(id, 1, []byte("a"))
}

func TestSessionListsFeatures(t *testing.T) {
	t.Parallel()
	for want, configure := range map[string]func(*Config){
		"[protectedConversations deletions directConversations bookmarks notices mutes links sharedLinks addDevices]":                  nil,
		"[protectedConversations deletions directConversations anyMemberRemoves bookmarks notices mutes links sharedLinks addDevices]": func(c *Config) { c.Policy = conversation.Policy{MaxMembers: 2, AnyMemberRemoves: true} },
	} {
		if got := newEnv(t, configure).post(alice, "createSession", obj{}).want(t, "").body["features"]; fmt.Sprint(got) != want {
			t.Errorf("got features %v, want %s", got, want)
		}
	}
}
