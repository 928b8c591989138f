package config

import "testing"

func TestPushContact(t *testing.T) {
	for _, c := range []struct{ contact, publicURL, did, want string }{
		{"mailto:admin@example.org", "https://chat.example.org", "did:web:example.org", "mailto:admin@example.org"},
		{"", "https://chat.example.org", "did:web:example.org", "https://chat.example.org"},
		{"", "http://chat.example.org", "did:web:example.org%3A8443:chat#catbird", "https://example.org:8443"},
		{"", "http://chat.example.org", "did:plc:service", ""},
	} {
		cfg := Config{Push: Push{Contact: c.contact}, Server: Server{PublicURL: c.publicURL}, Auth: Auth{ServiceDID: c.did}}
		if got := cfg.PushContact(); got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}
