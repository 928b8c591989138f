package webpush

import (
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// payload has the format of Declarative Web Push, which Safari can show without a service worker. Its
// versions differ in where they expect the options.
type payload struct {
	WebPush int `json:"web_push,omitempty"`
	options
	Notification notification `json:"notification"`
}

type options struct {
	Mutable  bool   `json:"mutable"`
	AppBadge *int64 `json:"app_badge,omitempty"`
}

type notification struct {
	Title    string `json:"title"`
	Navigate string `json:"navigate,omitempty"`
	Tag      string `json:"tag"`
	Silent   bool   `json:"silent,omitempty"`
	options
	Data data `json:"data"`
}

type data struct {
	Kind    string `json:"kind"`
	DID     string `json:"did"`
	ConvoID string `json:"convoId"`
	Seq     int64  `json:"seq"`
	Unread  int64  `json:"unread"`
	Badge   *int64 `json:"badge,omitempty"`
	Edited  bool   `json:"edited,omitzero"`
	contents
}

// payload returns the text of the push, with as much of its contents as fits into room bytes.
func (m *message) payload(room int) ([]byte, error) {
	c := m.contents
	if m.tail != nil {
		c.Log = new(m.tail.view)
		c.Log.ExceptMentions = m.member.OnlyMentions
	}
	text, err := m.encode(c)
	switch {
	case err != nil || c.At == 0:
		return text, err
	case len(text) > room:
		return m.encode(contents{At: c.At, NewSession: c.NewSession})
	case c.Log == nil:
		return text, nil
	}
	entries := m.tail.within(room-len(text), m.member)
	if entries == nil {
		c.Log = nil
		return m.encode(c)
	}
	// The entries are already JSON, and their list is the last value of the payload. An encoder would parse them again.
	end := bytes.LastIndexByte(text, ']')
	return slices.Concat(text[:end], bytes.Join(entries, []byte(",")), text[end:]), nil
}

func (m *message) encode(c contents) ([]byte, error) {
	n, badge, link := m.Notification, m.badge, m.target.URL
	kind, title, o := "message", "New message", options{Mutable: true, AppBadge: badge}
	switch {
	case m.isTest:
		kind, title = "test", "Test notification"
	case n.Invitation:
		kind, title = "invitation", "New invitation"
	case n.Request:
		kind, title = "request", "New request to join"
	case n.Edited:
		kind, title = "deletion", "Message edited"
	case n.Deletion:
		kind, title = "deletion", "Message deleted"
	}
	p := payload{options: o, Notification: notification{
		Title: title, Tag: n.Tag(), options: o, Data: data{kind, n.DID, n.ConvoID, n.Seq, n.Unread, badge, n.Edited, c},
	}}
	if n.Deletion { // it replaces the message on the screen, but not at the push service
		p.Notification.Tag, p.Notification.Silent = n.ConvoID, true
	}
	if link != "" { // the format requires it
		p.WebPush, p.Notification.Navigate = 8030, strings.Replace(link, "{convoId}", url.QueryEscape(n.ConvoID), 1)
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(p); err != nil {
		return nil, fmt.Errorf("encode the payload: %w", err)
	}
	return bytes.TrimSpace(text.Bytes()), nil
}

// topic lets a push service replace an undelivered push of the same conversation. It differs for each
// subscription, so the service cannot tell by it who is in a conversation with whom.
func topic(convo string, auth []byte) string {
	mac := hmac.New(sha256.New, auth)
	mac.Write([]byte("catbird topic " + convo))
	return base64.RawURLEncoding.EncodeToString(mac.Sum(nil)[:24])
}
