package router

import (
	"testing"

	"catbird/conversation"
	"catbird/router/moderation"
)

func TestRepeatedInvitationHasABannedAccountButNotItsDevices(t *testing.T) {
	t.Parallel()
	e := newEnv(t, func(c *Config) {
		c.Gate = moderation.NewGate(c.Store.(moderation.GateStore), moderation.Policy{}, func() {})
	})
	e.post(bob, "publishKeyPackage", obj{"keyPackage": base64Of("k"), "cipherSuite": suite}).want(t, "")
	if err := e.rt.config.Gate.Ban(t.Context(), bob, ""); err != nil {
		t.Fatal(err)
	}
	e.createConvo()
	for method, in := range map[string]obj{
		"addMembers":  {"convoId": group, "didList": []string{bob}},
		"createConvo": {"groupId": "0b0b", "cipherSuite": suite, "initialMembers": []string{bob}},
	} {
		e.post(alice, method, in).want(t, conversation.KeyPackageNotFound)
		in["repeated"], in["keyPackageHashes"] = true, []obj{{"did": bob, "hash": hashOf("k")}}
		e.post(alice, method, in).want(t, conversation.KeyPackageNotFound)
		delete(in, "keyPackageHashes")
		e.post(alice, method, in).want(t, "")
	}
	e.get(bob, "getEpoch", "convoId", group).want(t, conversation.AccountBanned)
}
