package upgrade

import (
	"encoding/hex"

	"catbird/conversation"
	"catbird/mls/mlstest"
	"catbird/test/harness"
)

// The accounts and the conversation that use what release 0.6 added.
const (
	kate, leo = "did:plc:kate", "did:plc:leo"

	adminsConvo = "ee01"
)

// recordMentions stores what release 0.6 added: a mute that lets mentions through, and a link that a second admin answers.
func (s features) recordMentions() {
	founder, second := mlstest.NewClient(1, kate+"#phone", conversation.ExtensionRoles), mlstest.NewClient(1, leo+"#phone", conversation.ExtensionRoles)
	keyPackage := second.KeyPackage()
	s.do(publishFor(leo, "phone", string(keyPackage.Message)))
	c := mlstest.NewGroup(must(hex.DecodeString(adminsConvo)), founder).
		Commit(founder, mlstest.Change{Add: []*mlstest.KeyPackage{keyPackage}, Extensions: conversation.Roles{Admins: []string{kate}}.Extensions()})
	s.do(write(kate, "createConvo", "admins", object{
		"groupId": adminsConvo, "cipherSuite": suite, "initialMembers": []string{leo}, "commit": encode(c.Message),
		"groupInfo": encode(c.Next.GroupInfo(true)), "welcomeMessage": encode(c.Welcome), "keyPackageHashes": keyPackageRef(leo, string(keyPackage.Message)),
	}, nil))
	s.do(post(leo, "acceptConvo", object{"convoId": adminsConvo}))
	c = c.Next.Commit(founder, mlstest.Change{Extensions: conversation.Roles{Admins: []string{kate, leo}}.Extensions()})
	s.do(write(kate, "commit", "appoint", object{"convoId": adminsConvo, "commit": encode(c.Message), "groupInfo": encode(c.Next.GroupInfo(false))}, nil))
	s.do(post(leo, "muteConvo", object{"convoId": adminsConvo, "exceptMentions": true}))

	link := harness.NewLink(kate, adminsConvo).Listing(leo)
	if err := harness.Client(s.t, nil, s.url).As(kate).PutLink(s.t.Context(), link.Link); err != nil {
		s.t.Fatal(err)
	}
	s.do(post(waiting, "requestToJoin", object{"creator": kate, "linkKey": encode(link.LinkKey), "signature": encode(link.Request(waiting).Signature)}))

	s.Reads = append(s.Reads, exchange{Caller: leo, Endpoint: "getConvos"}, exchange{Caller: leo, Endpoint: "getLinks"})
	s.Later = append(s.Later, post(leo, "refuseJoinRequest", object{"creator": kate, "linkKey": encode(link.LinkKey), "did": waiting}).expect(object{}))
}
