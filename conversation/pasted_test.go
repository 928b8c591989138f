package conversation

import (
	"strings"
	"testing"
)

func TestParseAccount(t *testing.T) {
	const plc = "did:plc:abcdefghijklmnopqrstuvwx"
	for want, texts := range map[string][]string{
		plc: {
			plc, " \u202a" + plc + "\u202c\n", `"` + plc + `",`, plc + "#phone", strings.ToUpper(plc), "at://" + plc + "/app.bsky.feed.post/1",
			"https://bsky.app/profile/" + plc + "?x=1", "bsky.app/profile/" + strings.ReplaceAll(plc, ":", "%3A"),
		},
		"did:web:localhost%3A8080": {"did:web:localhost%3A8080", "https://bsky.app/profile/did:web:localhost%3A8080"},
		"alice.example.org":        {"@Alice.Example.org ", "at://alice.example.org", "alice.example.org./", "https://bsky.app/profile/@alice.example.org/"},
		"bob.example.org":          {"HTTPS://Bob.example.org/", "https://chat.example.org/#/with/bob.example.org", "chat.example.org/#/with/bob.example.org"},
		"https://example.org/x":    {"https://example.org/x"},
	} {
		for _, text := range texts {
			if got, isDID := ParseAccount(text); got != want || isDID != strings.HasPrefix(want, "did:") {
				t.Errorf("%q: got %q, %v; want %q", text, got, isDID, want)
			}
		}
	}
}
