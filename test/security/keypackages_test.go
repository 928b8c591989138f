package security

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"testing"

	"catbird/conversation"
	"catbird/test/harness"
)

// If an attacker uses up the key packages of an account, nobody can add it to new conversations.
// Mallory tries this with accounts that she does not add, and with an account that she adds
// repeatedly.
func TestExhaustingKeyPackagesOfOthers(t *testing.T) {
	harness.ForEachCombination(t, drainKeyPackages)
}

func drainKeyPackages(t *testing.T, node harness.Option) {
	const supply = conversation.MaxKeyPackageUses + 2
	e := &fixture{injector: newInjector(t, harness.Start(t, node)), t: t, methods: map[string]method{}}
	for _, m := range methods(t) {
		e.methods[m.name] = m
	}
	const attacker = "did:plc:attacker"
	var strangers, refs []any
	for i := range 5 {
		did := fmt.Sprint("did:plc:stranger", i)
		strangers = append(strangers, did)
		for k := range supply {
			text := fmt.Sprint("key package ", k, " of ", did)
			e.mustSucceed(did, "publishKeyPackage", map[string]any{"keyPackage": b64(text), "cipherSuite": suite})
			sum := sha256.Sum256([]byte(text))
			refs = append(refs, map[string]any{"did": did, "hash": hex.EncodeToString(sum[:])})
		}
	}
	group := func(i int) string { return hex.EncodeToString(fmt.Append(nil, "drain ", i)) }
	left := func(did any) int {
		return len(e.mustSucceed(did.(string), "listKeyPackages", map[string]any{})["keyPackages"].([]any))
	}

	// One call names all key packages of accounts that it does not add.
	status, out := e.call(attacker, e.methods["createConvo"], map[string]any{"groupId": group(0), "cipherSuite": suite, "keyPackageHashes": refs})
	if status != 400 || out["error"] != "InvalidRequest" {
		t.Errorf("createConvo with key packages of strangers: %d %v, want InvalidRequest", status, out)
	}
	e.mustSucceed(attacker, "createConvo", map[string]any{"groupId": group(1), "cipherSuite": suite})
	status, out = e.call(attacker, e.methods["addMembers"], map[string]any{"convoId": group(1), "didList": []any{strangers[0]}, "keyPackageHashes": refs[supply:]})
	if status != 400 || out["error"] != "InvalidRequest" {
		t.Errorf("addMembers with key packages of strangers: %d %v, want InvalidRequest", status, out)
	}
	for _, did := range strangers {
		if left(did) == 0 {
			t.Errorf("%s has no key packages left", did)
		}
	}

	// Calls that add the account can use MaxKeyPackageUses key packages in total, across both
	// endpoints and all of the attacker's devices.
	for k := range supply {
		convo, caller := group(2+k), fmt.Sprint(attacker, "#device", k)
		in := map[string]any{"keyPackageHashes": refs[k : k+1]}
		name := "createConvo"
		if k%2 == 0 {
			in["groupId"], in["cipherSuite"], in["initialMembers"] = convo, suite, strangers[:1]
		} else {
			e.mustSucceed(caller, "createConvo", map[string]any{"groupId": convo, "cipherSuite": suite})
			name, in["convoId"], in["didList"] = "addMembers", convo, strangers[:1]
		}
		status, out := e.call(caller, e.methods[name], in)
		if k < conversation.MaxKeyPackageUses && status != 200 {
			t.Errorf("%s with key package %d: %d %v", name, k+1, status, out)
		}
		if k >= conversation.MaxKeyPackageUses && (status != 429 || out["error"] != "KeyPackageLimit") {
			t.Errorf("%s with key package %d: %d %v, want KeyPackageLimit", name, k+1, status, out)
		}
	}
	if n := left(strangers[0]); n != supply-conversation.MaxKeyPackageUses {
		t.Errorf("%v has %d key packages left, want %d", strangers[0], n, supply-conversation.MaxKeyPackageUses)
	}
}
