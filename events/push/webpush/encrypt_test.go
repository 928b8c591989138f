package webpush

import (
	"crypto/ecdh"
	"encoding/base64"
	"strings"
	"testing"

	"catbird/conversation"
	"catbird/events/push"
	"catbird/persistence"
)

func fromBase64(text string) []byte {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		panic(err)
	}
	return b
}

// The receiver in section 5 of RFC 8291.
var (
	deviceKey  = fromBase64("BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4")
	deviceAuth = fromBase64("BTBZMqHH6r4Tts7J_aSIgg")
)

func TestExampleOfRFC8291(t *testing.T) {
	own, err := ecdh.P256().NewPrivateKey(fromBase64("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"))
	if err != nil {
		t.Fatal(err)
	}
	body, err := encrypt([]byte("When I grow up, I want to be a watermelon"), 0, deviceKey, deviceAuth, own, fromBase64("DGv6ra1nlYgDCS1FRnbzlw"))
	const want = "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27ml" +
		"mlMoZIIgDll6e3vCYLocInmYWAmS6TlzAC8wEqKK6PBru3jl7A_yl95bQpu6cVPT" +
		"pK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN"
	if got := base64.RawURLEncoding.EncodeToString(body); err != nil || got != want {
		t.Errorf("encrypted as %s, %v; want %s", got, err, want)
	}
}

func TestBodiesHaveOneSizeAndAlwaysFit(t *testing.T) {
	const did, link = "did:plc:ewvi7nxzyoun6zhxrhs64oiz", "https://chat.example.org/#/c/{convoId}"
	longest := push.Notification{DID: strings.Repeat(`"`, conversation.MaxDID), ConvoID: strings.Repeat(`"`, 2*conversation.MaxGroupID), Seq: 1 << 62}
	for _, c := range []struct {
		n    push.Notification
		link string
		want int
	}{
		{push.Notification{DID: did, ConvoID: "aa"}, "", bodyStep},
		{push.Notification{DID: did, ConvoID: strings.Repeat("a", conversation.MaxGroupID), Seq: 1e9, Unread: 1e6, Invitation: true}, link, bodyStep},
		{longest, "{convoId}" + strings.Repeat(`"`, conversation.MaxPushURL), maxBody},
	} {
		text, err := (&message{Notification: c.n, badge: new(int64(1e6)), target: &persistence.PushTarget{URL: c.link}}).payload(0)
		if err != nil {
			t.Fatal(err)
		}
		if body, err := seal(text, 0, deviceKey, deviceAuth); err != nil || len(body) != c.want {
			t.Errorf("a text of %d bytes became %d, %v; want %d", len(text), len(body), err, c.want)
		}
	}
}
