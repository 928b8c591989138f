package security

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"catbird/test/harness"
)

const carol, dave = "did:plc:carol", "did:plc:dave"

// fixture is a node and a client for all its methods. newFixture adds two conversations: one
// between alice and bob, from which carol was removed, and one between mallory and dave.
type fixture struct {
	*injector
	t                          *testing.T
	victimConvo, attackerConvo string
	message                    string // id of a message in victimConvo
	hash                       string // hash of one of bob's key packages
	methods                    map[string]method
}

// newEmptyFixture returns a fixture without conversations.
func newEmptyFixture(t *testing.T, database harness.Option) *fixture {
	t.Helper()
	e := &fixture{t: t, message: "no such message", methods: map[string]method{}}
	e.injector = newInjector(t, harness.Start(t, database, harness.Actors(true)))
	for _, m := range methods(t) {
		e.methods[m.name] = m
	}
	return e
}

func newFixture(t *testing.T, database harness.Option) *fixture {
	t.Helper()
	e := newEmptyFixture(t, database)
	e.victimConvo = e.createConvo()
	e.attackerConvo = hex.EncodeToString([]byte("mallory's conversation"))
	e.mustSucceed(mallory, "createConvo", map[string]any{"groupId": e.attackerConvo, "cipherSuite": suite, "initialMembers": []string{dave}, "welcomeMessage": b64("w")})
	e.mustSucceed(alice, "addMembers", map[string]any{"convoId": e.victimConvo, "didList": []string{carol}, "welcomeMessage": b64("welcome carol")})
	e.message = e.sendMessage(alice, e.victimConvo, "while carol is there", 1, "alice's key")
	e.mustSucceed(alice, "leaveConvo", map[string]any{"convoId": e.victimConvo, "targetDid": carol})
	e.sendMessage(alice, e.victimConvo, "after carol has left", 2, "")
	e.sendMessage(mallory, e.attackerConvo, "from mallory", 0, "")
	sum := sha256.Sum256([]byte("a key package of bob"))
	e.hash = hex.EncodeToString(sum[:])
	e.mustSucceed(bob, "publishKeyPackage", map[string]any{"keyPackage": b64("a key package of bob"), "cipherSuite": suite})
	return e
}

// mustSucceed calls a method that must succeed.
func (e *fixture) mustSucceed(did, name string, in map[string]any) map[string]any {
	e.t.Helper()
	status, out := e.call(did, e.methods[name], in)
	if status != 200 {
		e.t.Fatalf("%s by %s: %d %v", name, did, status, out)
	}
	return out
}

// mustFail calls a method that must fail with one of these errors and reveal no data of others.
func (e *fixture) mustFail(did, name string, in map[string]any, want ...string) {
	e.t.Helper()
	status, out := e.call(did, e.methods[name], in)
	got, _ := out["error"].(string)
	if status < 400 || status >= 500 || !slices.Contains(want, got) {
		e.t.Errorf("%s by %s of %v: %d %v, want %s", name, did, in, status, out, want)
	}
	raw, err := json.Marshal(out)
	if err != nil {
		e.t.Fatal(err)
	}
	for _, secret := range []string{alice, bob, e.message, b64("welcome"), b64("while carol is there"), "commits"} {
		if strings.Contains(string(raw), secret) {
			e.t.Errorf("%s by %s reveals %q: %s", name, did, secret, raw)
		}
	}
}

func (e *fixture) sendMessage(did, convo, text string, epoch int, key string) (id string) {
	e.t.Helper()
	in := map[string]any{"convoId": convo, "epoch": epoch, "ciphertext": b64(text)}
	if key != "" {
		in["idempotencyKey"] = key
	}
	return e.mustSucceed(did, "sendMessage", in)["messageId"].(string)
}

// A non-member and a former member try to access a conversation on every endpoint, by its id and by
// the ids of its content.
func TestAccessToOtherConversations(t *testing.T) {
	harness.ForEachDatabase(t, func(t *testing.T, database harness.Option) {
		e := newFixture(t, database)
		e.checkNonMember()
		e.checkFormerMember()
		for _, did := range []string{mallory, carol} {
			e.mustFail(did, "deleteMessages", map[string]any{"convoId": e.victimConvo, "author": bob, "until": "2100-01-01T00:00:00Z"}, "NotMember")
		}
		e.checkFiles()
		e.checkForeignIDs()
		e.checkImpersonation()
		// These requests have changed nothing.
		log := e.mustSucceed(bob, "getMessages", map[string]any{"convoId": e.victimConvo, "limit": 100})
		if n := len(log["messages"].([]any)); n != 4 || log["lastSeq"] != 4.0 {
			t.Errorf("the log has %d messages up to %v, want 4", n, log["lastSeq"])
		}
		if epoch := e.mustSucceed(bob, "getEpoch", map[string]any{"convoId": e.victimConvo})["currentEpoch"]; epoch != 2.0 {
			t.Errorf("the epoch is %v, want 2", epoch)
		}
		if w := e.mustSucceed(bob, "getWelcome", map[string]any{"convoId": e.victimConvo})["welcome"]; w != b64("welcome") {
			t.Errorf("the welcome is %v", w)
		}
		if p := e.mustSucceed(alice, "getKeyPackages", map[string]any{"dids": []any{bob}})["keyPackages"].([]any); len(p) != 1 {
			t.Errorf("bob has %d key packages left, want 1", len(p))
		}
	})
}

// inputFor returns a valid input that names a conversation, even if the method does not require one.
func inputFor(m method, convo string) map[string]any {
	in := m.input.value(nil, "", "", validValues(convo)).(map[string]any)
	in["convoId"] = convo
	if m.input.Properties["seqs"] != nil { // deleteMessages requires either these or an author
		in["seqs"] = []any{1}
	}
	return in
}

func (e *fixture) checkNonMember() {
	e.t.Helper()
	for _, id := range []string{e.victimConvo, strings.ToUpper(e.victimConvo), "00ff00ff"} {
		for _, did := range []string{mallory, carol} {
			if got := e.mustSucceed(did, "getConvos", map[string]any{"convoId": id})["conversations"].([]any); len(got) != 0 {
				e.t.Errorf("getConvos by %s of %s: %v, want an empty list", did, id, got)
			}
		}
	}
	tried := 0
	for name, m := range e.methods {
		if m.input.Properties["convoId"] == nil || name == "getConvos" || isAboutFiles(name) {
			continue
		}
		tried++
		for _, id := range []string{e.victimConvo, strings.ToUpper(e.victimConvo)} {
			in := inputFor(m, id)
			e.mustFail(mallory, name, in, "NotMember")
			in["expectedEpoch"], in["idempotencyKey"] = 0, "alice's key" // must not reveal that the epoch has changed
			e.mustFail(mallory, name, in, "NotMember")
		}
		in := inputFor(m, "00ff00ff")
		e.mustFail(mallory, name, in, "ConvoNotFound")
	}
	if tried < 9 {
		e.t.Errorf("only %d methods take the id of a conversation", tried)
	}
}

// checkFormerMember checks that a former member can only read the log up to the commit that removed
// her.
func (e *fixture) checkFormerMember() {
	e.t.Helper()
	for name, m := range e.methods {
		switch {
		case m.input.Properties["convoId"] == nil, name == "getMessages", name == "getCommits", name == "getConvos", isAboutFiles(name):
		case name == "getNotices":
			e.mustSucceed(alice, "putNotice", map[string]any{"convoId": e.victimConvo, "kind": "deletion", "notice": b64("after carol has left")})
			if l := e.mustSucceed(carol, name, map[string]any{"convoId": e.victimConvo, "kind": "deletion"})["notices"].([]any); len(l) != 0 {
				e.t.Errorf("a former member gets the later notices %v", l)
			}
		case name == "putNotice": // it can still delete its own messages
			e.mustFail(carol, name, map[string]any{"convoId": e.victimConvo, "kind": "timer", "notice": b64("after carol has left")}, "NotMember")
		case name == "getPublicState": // it can still read the epochs in which it was a member
			for _, epoch := range []int{0, 2} {
				e.mustFail(carol, name, map[string]any{"convoId": e.victimConvo, "epoch": epoch}, "PublicStateNotFound")
			}
		case name == "reportMessage":
			e.mustFail(carol, name, map[string]any{"convoId": e.victimConvo, "seq": 4, "content": b64("after carol has left")}, "InvalidReport")
		default:
			e.mustFail(carol, name, inputFor(m, e.victimConvo), "NotMember")
		}
	}
	for _, since := range []map[string]any{{}, {"sinceSeq": 0}, {"sinceSeq": 3}, {"sinceMessage": e.message}} {
		since["convoId"] = e.victimConvo
		out := e.mustSucceed(carol, "getMessages", since)
		if out["lastSeq"] != 3.0 {
			e.t.Errorf("a member who left at 3 gets lastSeq %v", out["lastSeq"])
		}
		for _, m := range out["messages"].([]any) {
			if seq := m.(map[string]any)["seq"].(float64); seq > 3 {
				e.t.Errorf("a member who left at 3 gets message %v", seq)
			}
		}
	}
	out := e.mustSucceed(carol, "getCommits", map[string]any{"convoId": e.victimConvo, "fromEpoch": 0})
	if n := len(out["commits"].([]any)); n != 2 {
		e.t.Errorf("a member who was removed by the second commit gets %d commits", n)
	}
	if l := e.mustSucceed(carol, "getConvos", map[string]any{})["conversations"].([]any); len(l) != 0 {
		e.t.Errorf("a former member gets the conversation %v", l)
	}
}

// checkForeignIDs uses ids of other conversations in the caller's own conversation.
func (e *fixture) checkForeignIDs() {
	e.t.Helper()
	for _, name := range []string{"sinceMessage", "cursor"} {
		e.mustFail(mallory, "getMessages", map[string]any{"convoId": e.attackerConvo, name: e.message}, "InvalidCursor")
	}
	// A cursor of another account is valid, but the page only has the caller's own conversations.
	e.createConvo()
	e.createConvo()
	cursor, _ := e.mustSucceed(alice, "getConvos", map[string]any{"limit": 1})["cursor"].(string)
	if cursor == "" {
		e.t.Fatal("there is no cursor")
	}
	page := e.mustSucceed(mallory, "getConvos", map[string]any{"cursor": cursor})
	for _, c := range page["conversations"].([]any) {
		if id := c.(map[string]any)["id"]; id != e.attackerConvo {
			e.t.Errorf("a cursor of another account returns %v", id)
		}
	}
	for _, owner := range []string{carol, mallory, "did:plc:eve"} {
		e.mustFail(mallory, "addMembers", map[string]any{
			"convoId": e.attackerConvo, "didList": []string{"did:plc:eve"},
			"keyPackageHashes": []any{map[string]any{"did": owner, "hash": e.hash}},
		}, "KeyPackageNotFound", "InvalidRequest")
	}
	e.mustFail(mallory, "createConvo", map[string]any{"groupId": e.victimConvo, "cipherSuite": suite, "idempotencyKey": "create"}, "ConvoAlreadyExists")
	e.mustFail(mallory, "createConvo", map[string]any{"groupId": strings.ToUpper(e.victimConvo), "cipherSuite": suite}, "ConvoAlreadyExists")
	e.mustFail(dave, "getWelcome", map[string]any{"convoId": e.victimConvo}, "NotMember")
	e.mustFail(alice, "getWelcome", map[string]any{"convoId": e.victimConvo}, "WelcomeNotFound") // only for added members
}

// checkImpersonation tries to act for other accounts.
func (e *fixture) checkImpersonation() {
	e.t.Helper()
	e.mustFail(mallory, "sendMessage", map[string]any{"convoId": e.attackerConvo, "epoch": 0, "ciphertext": b64("x"), "senderDid": dave}, "InvalidRequest")
	e.mustFail(dave, "leaveConvo", map[string]any{"convoId": e.attackerConvo, "targetDid": mallory}, "NotAuthorized")
	e.mustFail(dave, "leaveConvo", map[string]any{"convoId": e.attackerConvo, "targetDid": "did:plc:eve"}, "TargetNotMember", "NotAuthorized")
}
