package webpush

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"

	"catbird/events/push"
	"catbird/internal/printable"
	"catbird/persistence"
)

// service is the vendor of a push service, as in the metric.
type service string

const (
	apple     service = "apple"
	google    service = "google"
	microsoft service = "microsoft"
	mozilla   service = "mozilla"
	other     service = "other"
)

var services = []service{apple, google, microsoft, mozilla, other}

func serviceOf(host string) service {
	switch {
	case strings.HasSuffix(host, ".push.apple.com"):
		return apple
	case host == "fcm.googleapis.com", host == "android.googleapis.com", host == "jmt17.google.com":
		return google
	case strings.HasSuffix(host, ".notify.windows.com"):
		return microsoft
	case strings.HasSuffix(host, ".push.services.mozilla.com"):
		return mozilla
	default:
		return other
	}
}

// AppleDelay is the [push.Config.RepeatDeletions] for a Sender. WebKit cannot replace a notification, and ignores a call
// to close one that is under 30 seconds old. Any node may have caused one just now, so Apple's service gets a push
// about a deletion only after that time, plus a margin for the delivery of the earlier push.
const AppleDelay = 35 * time.Second

// isFor reports whether a subscription gets a notification.
func isFor(t *persistence.PushTarget, n push.Notification) bool {
	return !n.Deletion || t.MaxSize > 0 && n.Repeated == (serviceOf(hostOf(t.Endpoint)) == apple)
}

// maxMozillaBody is what Mozilla can forward to Firefox on Android. It refuses larger pushes.
const maxMozillaBody = 2744

// sizeFor returns the size of the pushes to a subscription, or 0 if it has no MaxSize. One size for all of them hides
// from the push service what each contains.
func sizeFor(t *persistence.PushTarget) int {
	if t.MaxSize > maxMozillaBody && serviceOf(hostOf(t.Endpoint)) == mozilla {
		return maxMozillaBody
	}
	return t.MaxSize
}

const (
	maxReason = 200 // characters
	// minSecret is the length from which a part of an endpoint may be its secret.
	minSecret = 6
)

// reasonOf returns the push service's explanation of a response, without the secrets of the endpoint. Apple and
// Mozilla send JSON, Google sends text, and Microsoft a header.
func reasonOf(header http.Header, body []byte, requestURI string) string {
	var fields struct{ Reason, Message string }
	_ = json.Unmarshal(body, &fields) // otherwise the body is the reason
	candidates := []string{header.Get("X-Wns-Error-Description"), fields.Reason, fields.Message, string(body), header.Get("X-Wns-Status")}
	i := slices.IndexFunc(candidates, func(text string) bool { return strings.TrimSpace(text) != "" })
	if i < 0 {
		return ""
	}
	reason := strings.Join(strings.Fields(candidates[i]), " ")
	for part := range strings.FieldsFuncSeq(requestURI, func(r rune) bool { return strings.ContainsRune("/?&=:%", r) }) {
		if len(part) >= minSecret {
			reason = strings.ReplaceAll(reason, part, "…")
		}
	}
	text := []rune(printable.Line(reason))
	return string(text[:min(len(text), maxReason)])
}

// isForAnotherKey recognizes the words with which Apple, Google and Mozilla refuse a subscription that was made for
// another server key. It will never work.
func isForAnotherKey(reason string) bool {
	phrases := []string{"VapidPkHashMismatch", "do not correspond to the credentials used to create", "VAPID public key mismatch"}
	return slices.ContainsFunc(phrases, func(phrase string) bool { return strings.Contains(reason, phrase) })
}
