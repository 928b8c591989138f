package security

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"maps"
	"testing"

	"catbird/test/harness"
)

// mlsCommit returns bytes with the header of an MLS commit, in base64.
func mlsCommit(t *testing.T, convo string, epoch uint64) string {
	t.Helper()
	group, err := hex.DecodeString(convo)
	if err != nil {
		t.Fatal(err)
	}
	b := append([]byte{0, 1, 0, 2, byte(len(group))}, group...)
	b = append(binary.BigEndian.AppendUint64(b, epoch), 3)
	return base64.StdEncoding.EncodeToString(append(b, "opaque rest"...))
}

// A stranger adds an account to a conversation and leaves. The remaining member can leave too,
// which closes the conversation.
func TestEverybodyCanLeave(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		e := newEmptyFixture(t, database)
		for _, mls := range []bool{false, true} {
			convo := e.createConvo()
			if mls {
				e.mustSucceed(alice, "commit", map[string]any{"convoId": convo, "commit": mlsCommit(t, convo, 0)})
			}
			e.mustSucceed(alice, "leaveConvo", map[string]any{"convoId": convo})
			e.mustSucceed(bob, "leaveConvo", map[string]any{"convoId": convo})
			if l := e.mustSucceed(bob, "getConvos", map[string]any{})["conversations"].([]any); len(l) != 0 {
				t.Errorf("MLS %t: bob left and still sees %v", mls, l)
			}
			for _, did := range []string{alice, bob} {
				e.mustFail(did, "sendMessage", map[string]any{"convoId": convo, "epoch": 0, "ciphertext": b64("x")}, "NotMember")
				e.mustFail(did, "addMembers", map[string]any{"convoId": convo, "didList": []string{did}}, "NotMember")
				e.mustFail(did, "leaveConvo", map[string]any{"convoId": convo}, "NotMember")
				e.mustFail(did, "getEpoch", map[string]any{"convoId": convo}, "NotMember")
				e.mustSucceed(did, "getMessages", map[string]any{"convoId": convo})
			}
			e.mustFail(alice, "createConvo", map[string]any{"groupId": convo, "cipherSuite": suite}, "ConvoAlreadyExists")
		}
	})
}

// New members can read the log from the commit that added them, on all endpoints.
func TestNewMembersCannotReadOldMessages(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		e := newEmptyFixture(t, database)
		convo := e.createConvo()
		past := e.sendMessage(alice, convo, "before carol", 0, "")                                       // seq 1
		e.mustSucceed(alice, "commit", map[string]any{"convoId": convo, "commit": b64("x")})             // seq 2, epoch 1
		e.mustSucceed(alice, "addMembers", map[string]any{"convoId": convo, "didList": []string{carol}}) // seq 3, epoch 2
		e.sendMessage(alice, convo, "for carol too", 2, "")                                              // seq 4
		e.mustSucceed(alice, "commit", map[string]any{"convoId": convo, "commit": b64("y")})             // seq 5, epoch 3
		for _, since := range []map[string]any{{}, {"sinceSeq": 0}, {"sinceSeq": 2}, {"sinceMessage": past}, {"cursor": past}} {
			since["convoId"] = convo
			if got := fieldValues(e.mustSucceed(carol, "getMessages", since)["messages"], "seq"); got != "[3 4 5]" {
				t.Errorf("messages %v: carol, added at seq 3, reads %v", since, got)
			}
		}
		if got := fieldValues(e.mustSucceed(carol, "getCommits", map[string]any{"convoId": convo, "fromEpoch": 0})["commits"], "epoch"); got != "[2 3]" {
			t.Errorf("carol, added by the commit of epoch 2, reads the commits of epochs %v", got)
		}
		_, out := e.call(carol, e.methods["sendMessage"], map[string]any{"convoId": convo, "epoch": 0, "ciphertext": b64("x")})
		if got := fieldValues(out["commits"], "epoch"); out["error"] != "EpochMismatch" || got != "[2 3]" {
			t.Errorf("%v carries the commits of epochs %v", out["error"], got)
		}
		if got := fieldValues(e.mustSucceed(bob, "getMessages", map[string]any{"convoId": convo, "sinceSeq": 0})["messages"], "seq"); got != "[1 2 3 4 5]" {
			t.Errorf("bob, a member from the start, reads %v", got)
		}
		// Members who are added again can read both periods, but nothing between them.
		e.mustSucceed(alice, "leaveConvo", map[string]any{"convoId": convo, "targetDid": carol})         // seq 6
		e.sendMessage(alice, convo, "between", 4, "")                                                    // seq 7
		e.mustSucceed(alice, "addMembers", map[string]any{"convoId": convo, "didList": []string{carol}}) // seq 8
		if got := fieldValues(e.mustSucceed(carol, "getMessages", map[string]any{"convoId": convo, "sinceSeq": 0})["messages"], "seq"); got != "[3 4 5 6 8]" {
			t.Errorf("carol, added again at seq 8, reads %v", got)
		}
	})
}

// fieldValues returns the named field of each element of a list, formatted for comparison.
func fieldValues(list any, name string) string {
	out := []any{}
	rows, _ := list.([]any)
	for _, r := range rows {
		out = append(out, r.(map[string]any)[name])
	}
	return fmt.Sprint(out)
}

// When the creator leaves, the member who joined first takes over the right to
// remove others.
func TestCreatorLeaves(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		e := newEmptyFixture(t, database)
		convo := e.createConvo()
		e.mustSucceed(alice, "addMembers", map[string]any{"convoId": convo, "didList": []string{dave}})
		e.mustSucceed(alice, "addMembers", map[string]any{"convoId": convo, "didList": []string{carol}})
		e.mustSucceed(alice, "leaveConvo", map[string]any{"convoId": convo})
		e.mustFail(dave, "leaveConvo", map[string]any{"convoId": convo, "targetDid": carol}, "NotAuthorized")
		list := e.mustSucceed(bob, "getConvos", map[string]any{})["conversations"].([]any)
		if got := list[0].(map[string]any)["creator"]; got != bob {
			t.Errorf("the creator is %v, want bob, who joined first", got)
		}
		e.mustSucceed(bob, "leaveConvo", map[string]any{"convoId": convo})
		e.mustSucceed(dave, "leaveConvo", map[string]any{"convoId": convo, "targetDid": carol}) // dave joined before carol
	})
}

// A group is an MLS group as soon as it contains an MLS message, even if it was created without a
// commit.
func TestMLSGroupsAreDetected(t *testing.T) {
	for name, create := range map[string]map[string]any{
		"welcome": {"welcomeMessage": base64.StdEncoding.EncodeToString([]byte("\x00\x01\x00\x03welcome"))},
		"message": {},
	} {
		e := newEmptyFixture(t, harness.SQLite(t))
		maps.Copy(create, map[string]any{
			"groupId": "aabb01", "cipherSuite": suite, "initialMembers": []string{bob}, "currentEpoch": 1,
		})
		e.mustSucceed(alice, "createConvo", create)
		if name == "message" {
			message, err := base64.StdEncoding.DecodeString(mlsCommit(t, "aabb01", 1))
			if err != nil {
				t.Fatal(err)
			}
			message[5+len("aabb01")/2+8] = 1 // an application message
			e.mustSucceed(alice, "sendMessage", map[string]any{"convoId": "aabb01", "epoch": 1, "ciphertext": base64.StdEncoding.EncodeToString(message)})
		}
		e.mustFail(bob, "addMembers", map[string]any{"convoId": "aabb01", "didList": []string{carol}}, "InvalidCommit")
	}
}

// Members of an MLS group are in its ratchet tree, and only a commit can add them.
func TestMLSGroupsRequireACommit(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		e := newEmptyFixture(t, database)
		convo := e.createConvo()
		e.mustSucceed(alice, "commit", map[string]any{"convoId": convo, "commit": mlsCommit(t, convo, 0)})
		e.mustFail(alice, "addMembers", map[string]any{"convoId": convo, "didList": []string{carol}}, "InvalidCommit")
		e.mustFail(carol, "commit", map[string]any{"convoId": convo, "commit": mlsCommit(t, convo, 1)}, "NotMember")
		e.mustSucceed(alice, "addMembers", map[string]any{"convoId": convo, "didList": []string{carol}, "commit": mlsCommit(t, convo, 1)})
		e.mustSucceed(carol, "getEpoch", map[string]any{"convoId": convo})
	})
}
