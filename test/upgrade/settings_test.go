package upgrade

import (
	catbird "catbird/clients/go"
	"catbird/test/harness"
)

// The account and the conversation that use what release 0.4 added.
const (
	ivan          = "did:plc:ivan"
	settingsConvo = "dd01"

	// pushHost refuses connections.
	pushHost = "127.0.0.1:1"
)

// recordSettings stores what release 0.4 added: a device's name and push subscription, a mute, an archived
// conversation, a bookmark, notices, the versions of a reported message, and the allowed accounts.
func (s features) recordSettings() {
	named := publishFor(ivan, "phone", "ivan 1")
	named.Body["deviceName"] = "Ivan's phone"
	s.do(named)
	phone := harness.Client(s.t, func(cfg *catbird.Config) { cfg.DeviceID = "phone" }, s.url).As(ivan)
	if err := phone.PutPushSubscription(s.t.Context(), must(harness.NewPushSubscription(s.t.Context(), phone, "https://"+pushHost+"/"))); err != nil {
		s.t.Fatal(err)
	}

	s.do(write(ivan, "createConvo", "settings", object{"groupId": settingsConvo, "cipherSuite": suite, "initialMembers": []string{bob}}, nil))
	convo := object{"convoId": settingsConvo}
	s.do(post(ivan, "muteConvo", convo))
	first, edit := s.do(typed(bob, settingsConvo, 0, "first", nil))["seq"], s.do(typed(bob, settingsConvo, 0, "edit", nil))["seq"]
	report := s.do(post(ivan, "reportMessage", object{
		"convoId": settingsConvo, "seq": edit, "sender": bob, "content": encode(content(bob, settingsConvo, "edit", nil)),
		"earlier": []object{{"convoId": settingsConvo, "seq": first, "content": encode(content(bob, settingsConvo, "first", nil))}},
	}))["reportId"].(string)
	s.do(post(ivan, "archiveConvo", convo))
	s.do(post(ivan, "putBookmark", object{"convoId": settingsConvo, "bookmark": b64("bookmark"), "roster": b64("roster")}))
	s.do(post(ivan, "putNotice", object{"convoId": settingsConvo, "kind": "timer", "notice": b64("timer")}))
	s.do(post(bob, "putNotice", object{"convoId": settingsConvo, "kind": "deletion", "notice": b64("deletion"), "late": true}))
	must(s.operator.Allow(s.t.Context(), ivan))
	must(s.operator.Disallow(s.t.Context(), "did:plc:disallowed"))

	s.Admin = append(s.Admin, exchange{Endpoint: "/reports/" + report}, exchange{Endpoint: "/allowed"})
	for _, query := range []string{
		"getConvos", "getDevices", "getPushKey", "exportAccount?limit=100", "getBookmark?convoId=" + settingsConvo,
		"getNotices?kind=timer&convoId=" + settingsConvo, "getNotices?kind=deletion&convoId=" + settingsConvo,
	} {
		s.Reads = append(s.Reads, exchange{Caller: ivan, Endpoint: query})
	}
}
