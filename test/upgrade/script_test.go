package upgrade

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"catbird/test/harness"
)

// releases lists the released commits, oldest first.
var releases = []string{"471b7d8", "21f0b9e", "7100726", "0905592b", "a819d140", "eee38e57", "81a34f25"}

// lastRelease is the only release whose nodes can share a cluster with the current ones.
var lastRelease = releases[len(releases)-1]

const (
	alice, bob, carol, dave, erin = "did:plc:alice", "did:plc:bob", "did:plc:carol", "did:plc:dave", "did:plc:erin"

	suite = "MLS_128_DHKEMX25519_AES128GCM_SHA256_Ed25519"
)

type object = map[string]any

// exchange is a request and its response. Requests without a body are queries.
type exchange struct {
	Caller   string `json:"caller"`
	Token    string `json:"token,omitempty"` // an access token, instead of a new service token
	Endpoint string `json:"endpoint"`        // with its query string
	Body     object `json:"body,omitempty"`
	// Conflict overrides fields of Body to get a different request with the same key.
	Conflict object `json:"conflict,omitempty"`
	Response any    `json:"response"`
}

// call sends the request to the node at url.
func (e exchange) call(t *testing.T, url string) (status int, response any) {
	t.Helper()
	method, body := http.MethodGet, []byte(nil)
	if e.Body != nil {
		method, body = http.MethodPost, must(json.Marshal(e.Body))
	}
	r := must(http.NewRequestWithContext(t.Context(), method, url+"/xrpc/blue.catbird.mls."+e.Endpoint, bytes.NewReader(body)))
	r.Header.Set("Authorization", "Bearer "+cmp.Or(e.Token, must(harness.Token(harness.Secret, e.Caller))))
	r.Header.Set("Content-Type", "application/json")
	r.Close = true
	resp, err := (&http.Client{Timeout: harness.DefaultTimeout}).Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if text := must(io.ReadAll(resp.Body)); json.Unmarshal(text, &response) != nil {
		t.Fatalf("%s: status %d: %s", e.Endpoint, resp.StatusCode, text)
	}
	return resp.StatusCode, response
}

// succeed is call for a request that must succeed.
func (e exchange) succeed(t *testing.T, url string) any {
	t.Helper()
	status, response := e.call(t, url)
	if status != http.StatusOK {
		t.Fatalf("%s %v: status %d: %v", e.Endpoint, e.Body, status, response)
	}
	return response
}

// expect returns e with a part of the response that it must get.
func (e exchange) expect(response object) exchange {
	e.Response = decode(must(json.Marshal(response)))
	return e
}

func decode(text []byte) (value any) {
	if err := json.Unmarshal(text, &value); err != nil {
		panic(err)
	}
	return value
}

// must is for calls that fail only if the test itself is broken.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func b64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

func keyPackageRef(did, keyPackage string) []object {
	return []object{{"did": did, "hash": fmt.Sprintf("%x", sha256.Sum256([]byte(keyPackage)))}}
}

// write returns a request with an idempotency key.
func write(caller, endpoint, key string, body, conflict object) exchange {
	body["idempotencyKey"] = key
	return exchange{Caller: caller, Endpoint: endpoint, Body: body, Conflict: conflict}
}

func message(caller, convo, key string, epoch int) exchange {
	return write(caller, "sendMessage", key,
		object{"convoId": convo, "epoch": epoch, "ciphertext": object{"$bytes": b64(key)}}, object{"ciphertext": object{"$bytes": b64("other")}})
}

// script returns the requests that the recorder sends to a release. They include empty lists and
// characters that JSON encoders escape in different ways, because both affect digests.
func script(release string) (writes, reads []exchange) {
	otherCommit, otherPackage := object{"commit": b64("other")}, object{"keyPackage": b64("other")}
	expires := time.Now().Add(20 * time.Second).UTC().Format(time.RFC3339Nano) // this time has passed when the test retries the requests
	writes = []exchange{
		write(bob, "publishKeyPackage", "p1", object{"keyPackage": b64("bob 1"), "cipherSuite": suite}, otherPackage),
		write(bob, "publishKeyPackage", "p2", object{"keyPackage": b64("bob 2"), "cipherSuite": suite}, otherPackage),
		write(dave, "publishKeyPackage", "<p>", object{"keyPackage": b64("dave 1"), "cipherSuite": suite, "expires": expires}, otherPackage),
		write(carol, "publishKeyPackage", "p3", object{"keyPackage": b64("carol 1"), "cipherSuite": suite}, otherPackage),
		write(alice, "createConvo", "c1", object{
			"groupId": "aa01", "cipherSuite": suite, "initialMembers": []string{alice, bob}, "commit": b64("commit 1"), "welcomeMessage": b64("welcome 1"),
			"keyPackageHashes": keyPackageRef(bob, "bob 1"), "metadata": object{"name": "<R&D>", "description": "é\u2028"},
		}, otherCommit),
		write(alice, "createConvo", "c2", object{"groupId": "aa02", "cipherSuite": suite}, otherCommit),
		write(alice, "createConvo", "c3", object{"groupId": "aa03", "cipherSuite": suite, "initialMembers": []string{}, "keyPackageHashes": []object{}, "commit": ""}, otherCommit),
		message(alice, "aa01", "message in an earlier epoch", 1),
		write(alice, "addMembers", "a1", object{
			"convoId": "aa01", "didList": []string{carol}, "commit": b64("commit 2"), "welcomeMessage": b64("welcome 2"),
			"keyPackageHashes": keyPackageRef(carol, "carol 1"), "expectedEpoch": 1,
		}, object{"groupInfo": b64("other")}),
		write(alice, "addMembers", "a2", object{"convoId": "aa01", "didList": []string{dave}, "welcomeMessage": ""}, object{"didList": []string{erin}}),
		message(dave, "aa01", "message of a former member", 3),
		write(dave, "leaveConvo", "l1", object{"convoId": "aa01"}, otherCommit),
		write(bob, "commit", "k1", object{"convoId": "aa01", "commit": b64("commit 5"), "expectedEpoch": 4}, otherCommit),
		message(alice, "aa01", "message in the current epoch", 5),
		{Caller: bob, Endpoint: "sendMessage", Conflict: object{"embedType": "other"}, Body: object{
			"convoId": "aa01", "epoch": 5, "ciphertext": b64("embed"), "msgId": "m1", "embedType": "link", "embedUri": "at://a?b&c=<d>",
		}},
		write(alice, "addMembers", "a3", object{"convoId": "aa02", "didList": []string{bob}}, otherCommit),
		write(alice, "leaveConvo", "l2", object{"convoId": "aa02", "targetDid": bob, "commit": b64("removal"), "expectedEpoch": 1}, otherCommit),
	}
	queries := []string{
		"alice getMessages?convoId=aa01", "dave getMessages?convoId=aa01", "alice getMessages?convoId=aa02", "bob getEpoch?convoId=aa01",
		"bob getCommits?convoId=aa01&fromEpoch=1", "bob getWelcome?convoId=aa01", "carol getWelcome?convoId=aa01",
		"alice getKeyPackages?dids=" + bob, "alice getConvos", "bob getConvos", "carol getConvos",
	}
	if slices.Index(releases, release) > 0 {
		writes = append(writes, deviceWrites()...)
		queries = append(queries, "alice getGroupInfo?convoId=aa04", "alice getMembers?convoId=aa04", "erin getWelcomes?deviceId=phone",
			"erin listKeyPackages?deviceId=phone", "erin getDevices")
	}
	for _, q := range queries {
		name, endpoint, _ := strings.Cut(q, " ")
		reads = append(reads, exchange{Caller: "did:plc:" + name, Endpoint: endpoint})
	}
	return writes, reads
}

// deviceWrites uses what 21f0b9e added: devices, GroupInfo and replaced conversations.
func deviceWrites() []exchange {
	otherInfo := object{"groupInfo": b64("other")}
	return []exchange{
		write(erin, "publishKeyPackages", "p4", object{"deviceId": "phone", "keyPackages": []object{
			{"keyPackage": b64("erin 1"), "cipherSuite": suite}, {"keyPackage": b64("erin 2"), "cipherSuite": suite, "lastResort": true},
		}}, object{"replace": true}),
		write(alice, "createConvo", "c4", object{"groupId": "aa04", "cipherSuite": suite, "groupInfo": b64("info 0")}, otherInfo),
		write(alice, "addMembers", "a4", object{
			"convoId": "aa04", "didList": []string{erin, bob}, "commit": b64("commit 1"), "groupInfo": b64("info 1"),
			"welcomeMessage": b64("welcome 3"), "keyPackageHashes": keyPackageRef(erin, "erin 1"),
		}, otherInfo),
		write(alice, "leaveConvo", "l3", object{"convoId": "aa04", "targetDid": bob, "commit": b64("commit 2"), "groupInfo": b64("info 2")}, otherInfo),
		write(alice, "commit", "k2", object{"convoId": "aa04", "commit": b64("commit 3"), "groupInfo": b64("info 3")}, otherInfo),
		write(alice, "replaceConvo", "r1", object{"convoId": "aa03", "newConvoId": "aa04"}, object{"newConvoId": "aa02"}),
	}
}
