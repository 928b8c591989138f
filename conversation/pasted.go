package conversation

import (
	"net/url"
	"regexp"
	"strings"
	"unicode"
)

// accountLink matches a link whose path starts with the account, or a URL that has only a host.
var accountLink = regexp.MustCompile(`(?i)(?:^at://|/profile/|#/with/)(.*)|^https?://([^/?#]+)/?$`)

// ParseAccount returns the account in text that a person has typed or pasted: a DID, a handle, an
// at:// URI, a chat link, or the URL of a profile or a handle, with spaces, quotes or invisible characters around it.
// The result is a DID without a fragment, or else, in lower case, what may be a handle.
func ParseAccount(text string) (account string, isDID bool) {
	text = strings.TrimFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.In(r, unicode.Cf, unicode.Quotation_Mark) || strings.ContainsRune("`<>@.,;", r)
	})
	lower := strings.ToLower(text)
	if link := accountLink.FindStringSubmatch(text); link != nil {
		text = link[1] + link[2]
		if unescaped, err := url.PathUnescape(text); err == nil && strings.HasPrefix(strings.ToLower(text), "did%3a") {
			text = unescaped
		}
	} else if strings.Contains(text, "://") {
		return lower, false
	}
	if end := strings.IndexAny(text, "/?#"); end >= 0 {
		text = text[:end]
	}
	text = strings.TrimSuffix(strings.TrimPrefix(text, "@"), ".")
	lower = strings.ToLower(text)
	if IsValidDID(text) && (!strings.HasPrefix(text, "did:plc:") || len(text) != plcLength) {
		return text, true
	}
	return lower, IsValidDID(lower)
}

// plcLength is the length of a real did:plc, which has no capital letters.
const plcLength = len("did:plc:") + 24
